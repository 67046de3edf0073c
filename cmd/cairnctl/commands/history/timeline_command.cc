#include "cmd/cairnctl/commands/history/timeline_command.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <algorithm>

#include "cmd/cairnctl/commands/history/timeline.h"
#include "kv/client/server_error.h"
#include "kv/store/stamps/resolve_time.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

bool SaysClusterWasEmpty(const absl::Status& status) {
  return IsError(status, kv::client::ServerError::kClusterWasEmpty);
}

// The error for a moment outside the span ends with that span.
void ShowKeptSpan(CommandContext& context, KeyTimeline& timeline) {
  const absl::Status outside = timeline.Resolve(kv::Revision{INT64_MAX}).status();
  const std::size_t cause_end = MessageOf(outside).find("; ");
  if (absl::IsOutOfRange(outside) && cause_end != std::string_view::npos)
    context.Err(fmt::format("Note: {}\n", MessageOf(outside).substr(cause_end + 2)));
}

absl::StatusOr<std::optional<kv::Moment>> MomentOf(const FlagSet& given, std::string_view flag,
                                                   const std::string& text) {
  if (!given.IsSet(flag)) return std::nullopt;
  const absl::StatusOr<kv::Moment> moment = kv::ParseMoment(text);
  if (!moment.ok()) return BadArguments(fmt::format("--{} {}", flag, MessageOf(moment.status())));
  return std::optional(*moment);
}

// Without quotes, `KEY --to 10 min` would mean revision 10, and all keys from KEY to "min".
absl::Status RejectSplitMoments(const FlagSet& given, const Arguments& arguments) {
  if (arguments.size() == 1 && !given.IsSet("kubernetes-namespace")) return absl::OkStatus();
  for (const FlagSet::Flag& flag : given.flags()) {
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

absl::StatusOr<TimelineQuery> QueryOf(const FlagSet& given, const Arguments& arguments,
                                      const TimelineFlags& flags) {
  if (!flags.archive.history.empty() && !given.IsSet("archive"))
    return BadArguments("--archive-history needs --archive");
  CAIRN_RETURN_IF_ERROR(RejectSplitMoments(given, arguments));
  CAIRN_RETURN_IF_ERROR(RejectAccidentalRange(given));
  TimelineQuery query;
  CAIRN_ASSIGN_OR_RETURN(query.from, MomentOf(given, "from", flags.from));
  CAIRN_ASSIGN_OR_RETURN(query.to, MomentOf(given, "to", flags.to));
  CAIRN_ASSIGN_OR_RETURN(query.keys, flags.selection.Selection(arguments));
  return query;
}

}  // namespace

void TimelineFlags::AddTo(FlagSet& flags, std::string from_help, std::string to_help) {
  selection.AddTo(flags);
  archive.AddTo(flags);
  flags.Add("from", &from, std::move(from_help))
      .Add("to", &to, std::move(to_help))
      .Add("full-values", &full_values, "do not shorten the long values of a range")
      .Add("pretty", &pretty, "show the changed lines, with JSON indented and Kubernetes' objects decoded");
}

absl::StatusOr<Timelines> OpenTimelines(CommandContext& context, const TimelineFlags& flags,
                                        bool needs_cluster, const KeySpan& span) {
  const FlagSet& given = context.flags();
  Timelines timelines;
  if (needs_cluster || !given.IsSet("archive")) {
    CAIRN_ASSIGN_OR_RETURN(timelines.cluster, ClusterTimeline::Open(context, span));
  }
  if (given.IsSet("archive")) {
    CAIRN_ASSIGN_OR_RETURN(auto archive,
                           ArchiveTimeline::Open(context, flags.archive, timelines.cluster.get()));
    timelines.foreign = !archive->is_own();
    timelines.archive = std::move(archive);
  }
  return timelines;
}

absl::StatusOr<TimelinePoint> Timelines::InClusterOrArchive(const kv::Moment& moment) const {
  const absl::StatusOr<kv::Revision> kept = cluster->Resolve(moment);
  if (kept.ok() && archive != nullptr && !foreign && !std::holds_alternative<kv::Revision>(moment)) {
    // The archive has the leader's clock, which can show that a stamp was wrong.
    absl::Status checked = archive->Resolve(moment).status();
    if (absl::IsFailedPrecondition(checked)) return checked;
  }
  if (kept.ok()) {
    CAIRN_RETURN_IF_ERROR(cluster->CheckClocks(moment, *cluster));
    return TimelinePoint{.timeline = cluster.get(), .revision = *kept};
  }
  if (archive == nullptr || !absl::IsOutOfRange(kept.status())) return kept.status();
  const absl::StatusOr<kv::Revision> archived = archive->Resolve(moment);
  if (archived.ok()) {
    CAIRN_RETURN_IF_ERROR(cluster->CheckClocks(moment, *archive));
    return TimelinePoint{.timeline = archive.get(), .revision = *archived, .foreign = foreign};
  }
  if (!absl::IsOutOfRange(archived.status()) || SaysClusterWasEmpty(archived.status()))
    return archived.status();
  return absl::OutOfRangeError(fmt::format("{}; {}", MessageOf(kept.status()), MessageOf(archived.status())));
}

absl::StatusOr<TimelinePoint> Timelines::At(const kv::Moment& moment) const {
  if (!foreign) return InClusterOrArchive(moment);
  CAIRN_ASSIGN_OR_RETURN(const kv::Revision revision, archive->Resolve(moment));
  return TimelinePoint{.timeline = archive.get(), .revision = revision, .foreign = true};
}

absl::StatusOr<TimelinePoint> Timelines::StartAt(const kv::Moment& moment) const {
  absl::StatusOr<TimelinePoint> point = At(moment);
  const bool was_empty = SaysClusterWasEmpty(point.status());
  return was_empty && std::holds_alternative<std::chrono::milliseconds>(moment) ? At(kv::kFirstRevision)
                                                                                : point;
}

absl::Status RunTimelineQuery(CommandContext& context, const Arguments& arguments, const TimelineFlags& flags,
                              const TimelineOutput& output,
                              absl::FunctionRef<absl::Status(const TimelineQuery&, ChangeReport&)> run) {
  const absl::StatusOr<TimelineQuery> query = QueryOf(context.flags(), arguments, flags);
  if (!query.ok()) {
    absl::Status reported = context.Report(query.status());
    if (!kv::LacksTimeZone(flags.from) && !kv::LacksTimeZone(flags.to)) return reported;
    if (const auto timelines = OpenTimelines(context, flags, /*needs_cluster=*/false); timelines.ok())
      ShowKeptSpan(context, timelines->past());
    return reported;
  }
  ChangeReport report(
      context, {.full_values = flags.full_values || query->keys.span.end.empty(), .pretty = flags.pretty});
  if (!report.json() && context.options().format != "simple" && !(report.json_lines() && output.json_lines)) {
    return BadFeature(fmt::format("{} supports the output formats simple and json{}", output.command,
                                  output.json_lines ? " or jsonl" : ""));
  }
  absl::Status status = flags.pretty ? CheckPrettyAllowed(context.options()) : absl::OkStatus();
  if (status.ok()) status = run(*query, report);
  if (!status.ok() && !report.json()) report.Flush().IgnoreError();
  return status;
}

}  // namespace cairn::ctl
