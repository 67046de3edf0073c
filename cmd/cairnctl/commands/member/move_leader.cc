#include <fmt/format.h>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/endpoint_set.h"
#include "cmd/cairnctl/commands/member/member_arguments.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kMoveLeaderUsage = {
    .path = "move-leader",
    .arguments = "<memberID or name>",
    .summary = "Transfers leadership to another member of the cluster",
    .details = "The endpoints must include the leader's.",
    .examples =
        "cairnctl move-leader n2 --endpoints 127.0.0.1:2379,127.0.0.1:22379,127.0.0.1:32379\n"
        "cairnctl move-leader 99bca5ffd3b6b513 --endpoints 127.0.0.1:2379,127.0.0.1:22379,127.0.0.1:32379",
};

absl::Status RunMoveLeader(CommandContext& context, const Arguments& arguments) {
  if (arguments.size() != 1) return BadArguments("move-leader command needs 1 argument");
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  CAIRN_ASSIGN_OR_RETURN(const std::uint64_t target, ResolveMember(context, arguments[0]));
  kv::client::Client& client = context.client();
  const EndpointSearch leader = FindEndpoint(context, [](const pb::StatusResponse& status) {
    return status.header().member_id() == status.leader();
  });
  if (leader.found.has_value()) {
    CAIRN_ASSIGN_OR_RETURN(
        const pb::MoveLeaderResponse response,
        client.maintenance().MoveLeader(leader.found->endpoint, target, context.call_options()));
    return context.Write(context.printer().MoveLeader(leader.found->status.leader(), target, response));
  }
  // An unreachable member may have been the leader, so its error is the better explanation.
  if (!leader.failure.ok()) return leader.failure;
  return BadArguments(fmt::format("no leader endpoint given at [{}]", client.endpoints().Names()));
}

}  // namespace

constexpr CliCommand kMoveLeaderCommand = {kMoveLeaderUsage, WithoutFlags<RunMoveLeader>};

}  // namespace cairn::ctl
