#include "cmd/cairnctl/cli/command.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kLeaseListUsage = {
    .path = "lease list",
    .arguments = "",
    .summary = "Lists all active leases",
    .details = "Lists the leases known to the member that responds.",
    .examples = "cairnctl lease list",
};

absl::Status RunLeaseList(CommandContext& context, const Arguments& /*arguments*/) {
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  const absl::StatusOr<pb::LeaseLeasesResponse> response =
      context.client().lease().List(context.call_options());
  if (!response.ok()) return BadConnection(response.status());
  return context.Write(context.printer().LeaseList(*response));
}

}  // namespace

constexpr CliCommand kLeaseListCommand = {kLeaseListUsage, WithoutFlags<RunLeaseList>};

}  // namespace cairn::ctl
