#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/lease/lease_arguments.h"
#include "raft/base/status.h"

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

absl::Status RunLeaseRevoke(CommandContext& context, const Arguments& arguments) {
  CAIRN_ASSIGN_OR_RETURN(const std::int64_t lease,
                         LeaseArgument(arguments, "lease revoke command needs 1 argument"));
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  const absl::StatusOr<pb::LeaseRevokeResponse> response =
      context.client().lease().Revoke(lease, context.call_options());
  if (!response.ok()) return FailedTo("revoke lease", response.status());
  return context.Write(context.printer().LeaseRevoke(lease, *response));
}

}  // namespace

constexpr CliCommand kLeaseRevokeCommand = {kLeaseRevokeUsage, WithoutFlags<RunLeaseRevoke>};

}  // namespace cairn::ctl
