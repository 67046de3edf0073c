#include "cmd/cairnctl/commands/history/timeline_command.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <algorithm>

#include "cmd/cairnctl/commands/history/archive_timeline.h"
#include "kv/store/stamps/resolve_time.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

bool SaysClusterWasEmpty(const absl::Status& status) {
  return MessageOf(status).starts_with(kv::kClusterWasEmpty);
}

// The error for a moment outside the span ends with that span.
void ShowKeptSpan(CommandContext& context, Timeline& timeline) {
  const absl::Status outside = timeline.Resolve(kv::Revision{INT64_MAX}).status();
  const std::size_t cause_end = MessageOf(outside).find("; ");
  if (absl::IsOutOfRange(outside) && cause_end != std::string_view::npos)
    context.Err(fmt::format("Note: {}\n", MessageOf(outside).substr(cause_end + 2)));
}

}  // namespace

void TimelineCommand::AddTimelineFlags(FlagSet& flags, std::string from_help, std::string to_help) {
  flags_ = &flags;
  selection_.AddTo(flags);
  archive_.AddTo(flags);
  flags.Add("from", &from_, std::move(from_help))
      .Add("to", &to_, std::move(to_help))
      .Add("full-values", &full_values_, "do not shorten the long values of a range")
      .Add("pretty", &pretty_, "show the changed lines, with JSON indented and Kubernetes' objects decoded");
}

absl::StatusOr<std::optional<kv::Moment>> TimelineCommand::MomentOf(std::string_view flag,
                                                                    const std::string& text) const {
  if (!flags_->IsSet(flag)) return std::nullopt;
  const absl::StatusOr<kv::Moment> moment = kv::ParseMoment(text);
  if (!moment.ok()) return BadArguments(fmt::format("--{} {}", flag, MessageOf(moment.status())));
  return std::optional(*moment);
}

// Without quotes, `KEY --to 10 min` would mean revision 10, and all keys from KEY to "min".
absl::Status TimelineCommand::RejectSplitMoments(const std::vector<std::string>& arguments) const {
  if (arguments.size() == 1 && !flags_->IsSet("kubernetes-namespace")) return absl::OkStatus();
  for (const FlagSet::Flag& flag : flags_->flags()) {
    if ((flag.name != "from" && flag.name != "to") || !flag.next_argument) continue;
    const std::string& next = arguments[*flag.next_argument];
    const std::string joined = fmt::format("{} {}", flag.given.back(), next);
    const bool stray_word = *flag.next_argument > 0 && std::ranges::all_of(next, absl::ascii_isalpha);
    if (next.empty() || (!stray_word && !kv::ParseMoment(joined).ok())) continue;
    return BadArguments(fmt::format(
        "a moment with spaces needs quotes, as in --{0} '{1}'; if '{2}' is a key, put it before --{0}",
        flag.name, joined, next));
  }
  return absl::OkStatus();
}

absl::StatusOr<TimelineCommand::Query> TimelineCommand::QueryOf(
    const std::vector<std::string>& arguments) const {
  if (!archive_.history.empty() && !flags_->IsSet("archive"))
    return BadArguments("--archive-history needs --archive");
  CAIRN_RETURN_IF_ERROR(RejectSplitMoments(arguments));
  Query query;
  CAIRN_ASSIGN_OR_RETURN(query.from, MomentOf("from", from_));
  CAIRN_ASSIGN_OR_RETURN(query.to, MomentOf("to", to_));
  CAIRN_ASSIGN_OR_RETURN(query.keys, selection_.Selection(arguments));
  return query;
}

absl::StatusOr<TimelineCommand::Timelines> TimelineCommand::OpenTimelines(CommandContext& context,
                                                                          bool needs_cluster) const {
  Timelines timelines;
  if (needs_cluster || !flags_->IsSet("archive")) {
    CAIRN_ASSIGN_OR_RETURN(timelines.cluster, ClusterTimeline::Open(context));
  }
  if (flags_->IsSet("archive")) {
    CAIRN_ASSIGN_OR_RETURN(auto archive, ArchiveTimeline::Open(context, archive_, timelines.cluster.get()));
    timelines.foreign = !archive->is_own();
    timelines.archive = std::move(archive);
  }
  return timelines;
}

absl::StatusOr<TimelinePoint> TimelineCommand::Timelines::InClusterOrArchive(const kv::Moment& moment) const {
  const absl::StatusOr<kv::Revision> kept = cluster->Resolve(moment);
  if (kept.ok() && archive != nullptr && !foreign && !std::holds_alternative<kv::Revision>(moment)) {
    // Only the archive has a second clock, which can show that the stamps are wrong.
    absl::Status checked = archive->Resolve(moment).status();
    if (absl::IsFailedPrecondition(checked)) return checked;
  }
  if (kept.ok()) return TimelinePoint{.timeline = cluster.get(), .revision = *kept};
  if (archive == nullptr || !absl::IsOutOfRange(kept.status())) return kept.status();
  const absl::StatusOr<kv::Revision> archived = archive->Resolve(moment);
  if (archived.ok())
    return TimelinePoint{.timeline = archive.get(), .revision = *archived, .foreign = foreign};
  if (!absl::IsOutOfRange(archived.status()) || SaysClusterWasEmpty(archived.status()))
    return archived.status();
  return absl::OutOfRangeError(fmt::format("{}; {}", MessageOf(kept.status()), MessageOf(archived.status())));
}

absl::StatusOr<TimelinePoint> TimelineCommand::Timelines::At(const kv::Moment& moment) const {
  if (!foreign) return InClusterOrArchive(moment);
  CAIRN_ASSIGN_OR_RETURN(const kv::Revision revision, archive->Resolve(moment));
  return TimelinePoint{.timeline = archive.get(), .revision = revision, .foreign = true};
}

absl::StatusOr<TimelinePoint> TimelineCommand::Timelines::StartAt(const kv::Moment& moment) const {
  absl::StatusOr<TimelinePoint> point = At(moment);
  const bool was_empty = SaysClusterWasEmpty(point.status());
  return was_empty && std::holds_alternative<std::chrono::milliseconds>(moment) ? At(kv::kFirstRevision)
                                                                                : point;
}

int TimelineCommand::Run(CommandContext& context, const FlagSet::Parsed& parsed) {
  const absl::StatusOr<Query> query = QueryOf(parsed.arguments);
  if (!query.ok()) {
    const int code = context.Fail(query.status());
    if (MessageOf(query.status()).find("no time zone") == std::string_view::npos) return code;
    if (const auto timelines = OpenTimelines(context, /*needs_cluster=*/false); timelines.ok())
      ShowKeptSpan(context, timelines->past());
    return code;
  }
  ChangeReport report(context,
                      {.full_values = full_values_ || query->keys.span.end.empty(), .pretty = pretty_});
  if (!report.json() && context.options().format != "simple" &&
      !(report.json_lines() && prints_json_lines())) {
    return context.Fail(BadFeature(fmt::format("{} supports the output formats simple and json{}",
                                               usage().path, prints_json_lines() ? " or jsonl" : "")));
  }
  absl::Status status = pretty_ ? CheckPrettyAllowed(context.options()) : absl::OkStatus();
  if (status.ok()) status = Execute(context, *query, report);
  if (status.ok()) return kSuccess;
  if (!report.json()) report.Flush().IgnoreError();
  return context.Fail(status);
}

}  // namespace cairn::ctl
