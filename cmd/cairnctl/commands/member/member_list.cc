#include <optional>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/kv/requests.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kMemberListUsage = {
    .path = "member list",
    .arguments = "",
    .summary = "Lists all members in the cluster",
    .details =
        "Simple output has per member: ID, status, name, peer addresses, client addresses, is learner. With\n"
        "--consistency=s the member reads its local state, which needs no majority.",
    .examples =
        "cairnctl member list\n"
        "cairnctl member list -w table",
};

absl::Status RunMemberList(CommandContext& context, const Arguments& /*arguments*/,
                           const MemberListFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const pb::MemberListRequest request, flags.Request());
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  CAIRN_ASSIGN_OR_RETURN(const pb::MemberListResponse response,
                         kv::client::Caller(context.client().endpoints())
                             .Call(kv::client::CallKind::kRead, context.call_options(), std::nullopt, request,
                                   &pb::Cluster::Stub::MemberList));
  return context.Write(context.printer().MemberList(response));
}

}  // namespace

constexpr CliCommand kMemberListCommand = {kMemberListUsage, WithFlags<MemberListFlags, RunMemberList>};

}  // namespace cairn::ctl
