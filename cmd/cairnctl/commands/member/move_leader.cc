#include <fmt/format.h>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/endpoint_set.h"
#include "cmd/cairnctl/commands/member/member_arguments.h"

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

class MoveLeaderCommand final : public Command {
 public:
  const Usage& usage() const override { return kMoveLeaderUsage; }

  int Run(CommandContext& context, const FlagSet::Parsed& parsed) override {
    if (parsed.arguments.size() != 1)
      return context.Fail(BadArguments("move-leader command needs 1 argument"));
    if (absl::Status status = context.Prepare(); !status.ok()) return context.Fail(status);
    const absl::StatusOr<std::uint64_t> target = ResolveMember(context, parsed.arguments[0]);
    if (!target.ok()) return context.Fail(target.status());
    kv::client::Client& client = context.client();
    const EndpointSearch leader = FindEndpoint(context, [](const pb::StatusResponse& status) {
      return status.header().member_id() == status.leader();
    });
    if (leader.found.has_value()) {
      const absl::StatusOr<pb::MoveLeaderResponse> response =
          client.maintenance().MoveLeader(leader.found->endpoint, *target, context.call_options());
      if (!response.ok()) return context.Fail(response.status());
      return context.Out(context.printer().MoveLeader(leader.found->status.leader(), *target, *response));
    }
    // An unreachable member may have been the leader, so its error is the better explanation.
    if (!leader.failure.ok()) return context.Fail(leader.failure);
    return context.Fail(
        BadArguments(fmt::format("no leader endpoint given at [{}]", client.endpoints().Names())));
  }
};

}  // namespace

std::unique_ptr<Command> NewMoveLeaderCommand() { return std::make_unique<MoveLeaderCommand>(); }

}  // namespace cairn::ctl
