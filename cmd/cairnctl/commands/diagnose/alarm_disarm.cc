#include "cmd/cairnctl/cli/command.h"

namespace cairn::ctl {
namespace {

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

class AlarmDisarmCommand final : public Command {
 public:
  const Usage& usage() const override { return kAlarmDisarmUsage; }

  int Run(CommandContext& context, const FlagSet::Parsed& parsed) override {
    if (!parsed.arguments.empty()) {
      return context.Fail(BadArguments("alarm disarm command accepts no arguments"));
    }
    if (absl::Status status = context.Prepare(); !status.ok()) return context.Fail(status);
    kv::client::Maintenance& maintenance = context.client().maintenance();
    const absl::StatusOr<pb::AlarmResponse> on = maintenance.Alarms(context.call_options());
    if (!on.ok()) return context.Fail(on.status());
    // Merges several responses and, as in etcdctl, has no header.
    pb::AlarmResponse disarmed;
    for (const pb::AlarmMember& alarm : on->alarms()) {
      const absl::StatusOr<pb::AlarmResponse> response = maintenance.Disarm(alarm, context.call_options());
      if (!response.ok()) return context.Fail(response.status());
      disarmed.mutable_alarms()->MergeFrom(response->alarms());
    }
    return context.Out(context.printer().Alarms(disarmed));
  }
};

}  // namespace

std::unique_ptr<Command> NewAlarmDisarmCommand() { return std::make_unique<AlarmDisarmCommand>(); }

}  // namespace cairn::ctl
