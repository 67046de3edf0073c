#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/lease/lease_arguments.h"

namespace cairn::ctl {
namespace {

constexpr Usage kLeaseRevokeUsage = {
    .path = "lease revoke",
    .arguments = "<leaseID>",
    .summary = "Revokes leases",
    .details = "All its keys are deleted.",
    .examples =
        "cairnctl lease list                     shows the ids\n"
        "cairnctl lease revoke 32695410dcc0ca06",
};

class LeaseRevokeCommand final : public Command {
 public:
  const Usage& usage() const override { return kLeaseRevokeUsage; }

  int Run(CommandContext& context, const FlagSet::Parsed& parsed) override {
    const absl::StatusOr<std::int64_t> lease =
        LeaseArgument(parsed.arguments, "lease revoke command needs 1 argument");
    if (!lease.ok()) return context.Fail(lease.status());
    if (absl::Status status = context.Prepare(); !status.ok()) return context.Fail(status);
    const absl::StatusOr<pb::LeaseRevokeResponse> response =
        context.client().lease().Revoke(*lease, context.call_options());
    if (!response.ok()) return context.Fail(FailedTo("revoke lease", response.status()));
    return context.Out(context.printer().LeaseRevoke(*lease, *response));
  }
};

}  // namespace

std::unique_ptr<Command> NewLeaseRevokeCommand() { return std::make_unique<LeaseRevokeCommand>(); }

}  // namespace cairn::ctl
