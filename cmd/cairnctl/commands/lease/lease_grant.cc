#include <fmt/format.h>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/lease/lease_arguments.h"
#include "cmd/cairnctl/output/go_text.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kLeaseGrantUsage = {
    .path = "lease grant",
    .arguments = "<ttl>",
    .summary = "Creates leases",
    .details =
        "The TTL is in seconds; the cluster raises one that is shorter than its elections may take. Keys "
        "that "
        "are put\n"
        "with the lease are deleted when it expires.",
    .examples =
        "cairnctl lease grant 60\n"
        "cairnctl put greeting hello --lease 32695410dcc0ca06   the id that was printed\n"
        "cairnctl lease grant 60 --id 1f                        an id of your own, in hexadecimal",
};

struct LeaseGrantFlags {
  std::string id = "0";

  void AddTo(FlagSet& flags) {
    flags.Add("id", &id, "the lease's id (in hexadecimal); 0: the cluster chooses");
  }
};

absl::Status RunLeaseGrant(CommandContext& context, const Arguments& arguments,
                           const LeaseGrantFlags& flags) {
  if (arguments.size() != 1) return BadArguments("lease grant command needs TTL argument");
  const absl::StatusOr<std::int64_t> ttl = ParseInt(arguments[0], 10);
  if (!ttl.ok()) return BadArguments(fmt::format("bad TTL ({})", MessageOf(ttl.status())));
  CAIRN_ASSIGN_OR_RETURN(const std::int64_t id, LeaseArgument({flags.id}, ""));
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  const absl::StatusOr<pb::LeaseGrantResponse> response =
      context.client().lease().Grant(std::chrono::seconds(*ttl), id, context.call_options());
  if (!response.ok()) return FailedTo("grant lease", response.status());
  return context.Write(context.printer().LeaseGrant(*response));
}

}  // namespace

constexpr CliCommand kLeaseGrantCommand = {kLeaseGrantUsage, WithFlags<LeaseGrantFlags, RunLeaseGrant>};

}  // namespace cairn::ctl
