#include "cmd/cairnctl/commands/history/timeline_command.h"

#include <fmt/format.h>

#include "cmd/cairnctl/commands/history/archive_timeline.h"
#include "kv/store/stamps/resolve_time.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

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
      .Add("full-values", &full_values_, "do not shorten the long values of a range");
}

absl::StatusOr<std::optional<kv::Moment>> TimelineCommand::MomentOf(std::string_view flag,
                                                                    const std::string& text) const {
  if (!flags_->IsSet(flag)) return std::nullopt;
  const absl::StatusOr<kv::Moment> moment = kv::ParseMoment(text);
  if (!moment.ok()) return BadArguments(fmt::format("--{} {}", flag, MessageOf(moment.status())));
  return std::optional(*moment);
}

absl::StatusOr<TimelineCommand::Query> TimelineCommand::QueryOf(
    const std::vector<std::string>& arguments) const {
  Query query;
  CAIRN_ASSIGN_OR_RETURN(query.keys, selection_.Selection(arguments));
  CAIRN_ASSIGN_OR_RETURN(query.from, MomentOf("from", from_));
  CAIRN_ASSIGN_OR_RETURN(query.to, MomentOf("to", to_));
  return query;
}

absl::StatusOr<TimelineCommand::Timelines> TimelineCommand::OpenTimelines(CommandContext& context,
                                                                          bool needs_cluster) const {
  Timelines timelines;
  timelines.same_history = archive_.history.empty();
  if (needs_cluster || !flags_->IsSet("archive")) {
    CAIRN_ASSIGN_OR_RETURN(timelines.cluster, ClusterTimeline::Open(context));
  }
  if (flags_->IsSet("archive")) {
    const std::uint64_t cluster_id = needs_cluster ? timelines.cluster->present().header().cluster_id() : 0;
    CAIRN_ASSIGN_OR_RETURN(timelines.archive, ArchiveTimeline::Open(context, archive_, cluster_id));
  }
  return timelines;
}

absl::StatusOr<TimelinePoint> TimelineCommand::Timelines::At(const kv::Moment& moment) const {
  const absl::StatusOr<kv::Revision> revision = past().Resolve(moment);
  if (revision.ok()) return TimelinePoint{&past(), *revision};
  if (archive != nullptr && cluster != nullptr && same_history && absl::IsOutOfRange(revision.status())) {
    // The archive lags.
    if (const auto recent = cluster->Resolve(moment); recent.ok())
      return TimelinePoint{cluster.get(), *recent};
  }
  return revision.status();
}

absl::StatusOr<TimelinePoint> TimelineCommand::Timelines::StartAt(const kv::Moment& moment) const {
  absl::StatusOr<TimelinePoint> point = At(moment);
  const bool was_empty = MessageOf(point.status()).starts_with(kv::kClusterWasEmpty);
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
  ChangeReport report(context, full_values_ || query->keys.span.end.empty());
  if (!report.json() && context.options().format != "simple")
    return context.Fail(
        BadFeature(fmt::format("{} supports the output formats simple and json", usage().path)));
  const absl::Status status = Execute(context, *query, report);
  if (status.ok()) return kSuccess;
  if (!report.json()) report.Flush().IgnoreError();
  return context.Fail(status);
}

}  // namespace cairn::ctl
