#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/lease/lease_arguments.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kLeaseTimetoliveUsage = {
    .path = "lease timetolive",
    .arguments = "<leaseID>",
    .summary = "Gets lease information",
    .details =
        "Prints the TTL it was granted, and how many whole seconds are left. Asking does not renew it.",
    .examples =
        "cairnctl lease timetolive 32695410dcc0ca06\n"
        "cairnctl lease timetolive 32695410dcc0ca06 --keys   and the keys that go away with it",
};

struct LeaseTimeToLiveFlags {
  bool keys = false;

  void AddTo(FlagSet& flags) { flags.Add("keys", &keys, "get keys attached to this lease"); }
};

absl::Status RunLeaseTimeToLive(CommandContext& context, const Arguments& arguments,
                                const LeaseTimeToLiveFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const std::int64_t lease,
                         LeaseArgument(arguments, "lease timetolive command needs lease ID as argument"));
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  const auto keys = flags.keys ? kv::client::AttachedKeys::kInclude : kv::client::AttachedKeys::kLeaveOut;
  absl::StatusOr<pb::LeaseTimeToLiveResponse> response =
      context.client().lease().TimeToLive(lease, keys, context.call_options());
  if (!response.ok()) return BadConnection(response.status());
  return context.Write(
      context.printer().LeaseTimeToLive({.left = *std::move(response), .keys_requested = flags.keys}));
}

}  // namespace

constexpr CliCommand kLeaseTimeToLiveCommand = {kLeaseTimetoliveUsage,
                                                WithFlags<LeaseTimeToLiveFlags, RunLeaseTimeToLive>};

}  // namespace cairn::ctl
