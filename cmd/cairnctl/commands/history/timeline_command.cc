#include "cmd/cairnctl/commands/history/timeline_command.h"

#include <fmt/format.h>

#include "cmd/cairnctl/commands/history/archive_timeline.h"
#include "raft/base/status.h"

namespace cairn::ctl {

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
  CAIRN_ASSIGN_OR_RETURN(const kv::Revision revision, past().Resolve(moment));
  return TimelinePoint{&past(), revision};
}

int TimelineCommand::Run(CommandContext& context, const FlagSet::Parsed& parsed) {
  const absl::StatusOr<Query> query = QueryOf(parsed.arguments);
  if (!query.ok()) return context.Fail(query.status());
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
