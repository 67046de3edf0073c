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

constexpr Usage kAlarmDisarmUsage = {
    .path = "alarm disarm",
    .arguments = "",
    .summary = "Disarms all alarms",
    .details =
        "Alarms stay active until they are disarmed. Remove the cause first: an alarm whose cause is still "
        "there\n"
        "comes back. Prints those that were on.",
    .examples =
        "cairnctl compaction 1234   frees space, for NOSPACE\n"
        "cairnctl defrag --cluster\n"
        "cairnctl alarm disarm",
};

absl::Status RunAlarmDisarm(CommandContext& context, const Arguments& arguments) {
  if (!arguments.empty()) return BadArguments("alarm disarm command accepts no arguments");
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  kv::client::Maintenance& maintenance = context.client().maintenance();
  CAIRN_ASSIGN_OR_RETURN(const pb::AlarmResponse on, maintenance.Alarms(context.call_options()));
  // Merges several responses and, as in etcdctl, has no header.
  pb::AlarmResponse disarmed;
  for (const pb::AlarmMember& alarm : on.alarms()) {
    CAIRN_ASSIGN_OR_RETURN(const pb::AlarmResponse response,
                           maintenance.Disarm(alarm, context.call_options()));
    disarmed.mutable_alarms()->MergeFrom(response.alarms());
  }
  return context.Write(context.printer().Alarms(disarmed));
}

}  // namespace

constexpr CliCommand kAlarmListCommand = {kAlarmListUsage, WithoutFlags<RunAlarmList>};
constexpr CliCommand kAlarmDisarmCommand = {kAlarmDisarmUsage, WithoutFlags<RunAlarmDisarm>};

}  // namespace cairn::ctl
