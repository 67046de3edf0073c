#include "cmd/cairnctl/cli/command.h"

namespace cairn::ctl {
namespace {

constexpr Usage kAlarmListUsage = {
    .path = "alarm list",
    .arguments = "",
    .summary = "Lists all alarms",
    .details = "While NOSPACE is on, keys can be read and deleted but not written, on all members.",
    .examples = "cairnctl alarm list",
};

class AlarmListCommand final : public Command {
 public:
  const Usage& usage() const override { return kAlarmListUsage; }

  int Run(CommandContext& context, const FlagSet::Parsed& parsed) override {
    if (!parsed.arguments.empty()) {
      return context.Fail(BadArguments("alarm list command accepts no arguments"));
    }
    if (absl::Status status = context.Prepare(); !status.ok()) return context.Fail(status);
    const absl::StatusOr<pb::AlarmResponse> response =
        context.client().maintenance().Alarms(context.call_options());
    if (!response.ok()) return context.Fail(response.status());
    return context.Out(context.printer().Alarms(*response));
  }
};

}  // namespace

std::unique_ptr<Command> NewAlarmListCommand() { return std::make_unique<AlarmListCommand>(); }

}  // namespace cairn::ctl
