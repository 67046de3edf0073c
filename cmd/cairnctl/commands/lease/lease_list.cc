#include "cmd/cairnctl/cli/command.h"

namespace cairn::ctl {
namespace {

constexpr Usage kLeaseListUsage = {
    .path = "lease list",
    .arguments = "",
    .summary = "Lists all active leases",
    .details = "Lists the leases known to the member that responds.",
    .examples = "cairnctl lease list",
};

class LeaseListCommand final : public Command {
 public:
  const Usage& usage() const override { return kLeaseListUsage; }

  int Run(CommandContext& context, const FlagSet::Parsed&) override {
    if (absl::Status status = context.Prepare(); !status.ok()) return context.Fail(status);
    const absl::StatusOr<pb::LeaseLeasesResponse> response =
        context.client().lease().List(context.call_options());
    if (!response.ok()) return context.Fail(BadConnection(response.status()));
    return context.Out(context.printer().LeaseList(*response));
  }
};

}  // namespace

std::unique_ptr<Command> NewLeaseListCommand() { return std::make_unique<LeaseListCommand>(); }

}  // namespace cairn::ctl
