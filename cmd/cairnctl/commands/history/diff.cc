#include <fmt/format.h>

#include "cmd/cairnctl/commands/history/differences.h"
#include "cmd/cairnctl/commands/history/timeline_command.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kDiffUsage = {
    .path = "diff",
    .arguments = "<key> [range_end]",
    .summary = "Shows the keys that differ between two moments",
    .details =
        "Marks keys as created (+), deleted (-), or changed in value or lease (~).\n"
        "A moment is a revision, an RFC 3339 time, or a duration before now.",
    .examples =
        "cairnctl diff /app/ --prefix --from 10m\n"
        "cairnctl diff /app/config --from 10m --pretty   the changed lines\n"
        "cairnctl diff /app/config --from 1200 --to 2026-03-01T14:05:00Z\n"
        "cairnctl diff /app/ --prefix --from 2d --archive s3://bucket/prod",
};

struct DiffFlags {
  TimelineFlags timeline;

  void AddTo(FlagSet& flags) {
    timeline.AddTo(flags, "the first moment; required", "the second moment; default: the cluster now");
  }
};

absl::Status ListDifferences(CommandContext& context, const TimelineQuery& query, ChangeReport& report,
                             const DiffFlags& flags) {
  if (!query.from)
    return BadArguments("diff needs --from: a revision, an RFC 3339 time, or a duration such as 10m");
  CAIRN_ASSIGN_OR_RETURN(const Timelines timelines,
                         OpenTimelines(context, flags.timeline, /*needs_cluster=*/!query.to));
  CAIRN_ASSIGN_OR_RETURN(const TimelinePoint from, timelines.StartAt(*query.from));
  CAIRN_ASSIGN_OR_RETURN(const TimelinePoint to, query.to ? timelines.At(*query.to) : timelines.now());
  report.Field("from", from.revision.value());
  report.Field("to", to.revision.value());
  report.BeginList("differences");
  std::uint64_t count = 0;
  CAIRN_RETURN_IF_ERROR(ForEachDifference(query.keys, from, to, [&](const KeyDifference& difference) {
    ++count;
    return report.Difference(difference);
  }));
  CAIRN_RETURN_IF_ERROR(report.Finish());
  if (report.empty()) context.Err(query.keys.HintIfNothingFound());
  if (!report.json())
    context.Err(fmt::format("{} {} between revisions {} and {}.\n", count,
                            count == 1 ? "key differs" : "keys differ", from.revision, to.revision));
  return absl::OkStatus();
}

absl::Status RunDiff(CommandContext& context, const Arguments& arguments, const DiffFlags& flags) {
  return RunTimelineQuery(context, arguments, flags.timeline, {.command = kDiffUsage.path},
                          [&](const TimelineQuery& query, ChangeReport& report) {
                            return ListDifferences(context, query, report, flags);
                          });
}

}  // namespace

constexpr CliCommand kDiffCommand = {kDiffUsage, WithFlags<DiffFlags, RunDiff>};

}  // namespace cairn::ctl
