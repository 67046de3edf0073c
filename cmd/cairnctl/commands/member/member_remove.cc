#include "cmd/cairnctl/commands/member/member_id_command.h"

namespace cairn::ctl {
namespace {

constexpr Usage kMemberRemoveUsage = {
    .path = "member remove",
    .arguments = "<memberID or name>",
    .summary = "Removes a member from the cluster",
    .details =
        "It stops serving, and its ID is never reused: to return, it is added anew with an empty data\n"
        "directory. Rejected if the remaining members would have no quorum.",
    .examples =
        "cairnctl member list                      shows the ids\n"
        "cairnctl member remove 8e9e05c52164694d",
};

absl::Status RunMemberRemove(CommandContext& context, const Arguments& arguments) {
  return ChangeNamedMember(context, arguments, &kv::client::Cluster::MemberRemove, "removed from");
}

}  // namespace

constexpr CliCommand kMemberRemoveCommand = {kMemberRemoveUsage, WithoutFlags<RunMemberRemove>};

}  // namespace cairn::ctl
