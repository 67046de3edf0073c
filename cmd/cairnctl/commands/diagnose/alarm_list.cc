#include "cmd/cairnctl/cli/command.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kAlarmListUsage = {
    .path = "alarm list",
    .arguments = "",
    .summary = "Lists all alarms",
    .details = "While NOSPACE is on, keys can be read and deleted but not written, on all members.",
    .examples = "cairnctl alarm list",
};

absl::Status RunAlarmList(CommandContext& context, const Arguments& arguments) {
  if (!arguments.empty()) return BadArguments("alarm list command accepts no arguments");
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  CAIRN_ASSIGN_OR_RETURN(const pb::AlarmResponse response,
                         context.client().maintenance().Alarms(context.call_options()));
  return context.Write(context.printer().Alarms(response));
}

}  // namespace

constexpr CliCommand kAlarmListCommand = {kAlarmListUsage, WithoutFlags<RunAlarmList>};

}  // namespace cairn::ctl
