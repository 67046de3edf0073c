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
  void AddFlags(FlagSet&) override {}

  int Run(Session& session, const FlagSet::Parsed& parsed) override {
    if (!parsed.arguments.empty()) {
      return session.Fail(BadArguments("alarm disarm command accepts no arguments"));
    }
    if (absl::Status status = session.Prepare(); !status.ok()) return session.Fail(status);
    kv::client::Maintenance& maintenance = session.client().maintenance();
    const absl::StatusOr<pb::AlarmResponse> on = maintenance.Alarms(session.call_options());
    if (!on.ok()) return session.Fail(on.status());
    // Merges several responses and, as in etcdctl, has no header.
    pb::AlarmResponse disarmed;
    for (const pb::AlarmMember& alarm : on->alarms()) {
      const absl::StatusOr<pb::AlarmResponse> response = maintenance.Disarm(alarm, session.call_options());
      if (!response.ok()) return session.Fail(response.status());
      disarmed.mutable_alarms()->MergeFrom(response->alarms());
    }
    return session.Out(session.printer().Alarms(disarmed));
  }
};

}  // namespace

std::unique_ptr<Command> NewAlarmDisarmCommand() { return std::make_unique<AlarmDisarmCommand>(); }

}  // namespace cairn::ctl
