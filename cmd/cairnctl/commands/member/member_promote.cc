#include "cmd/cairnctl/commands/member/member_id_command.h"

namespace cairn::ctl {
namespace {

constexpr Usage kMemberPromoteUsage = {
    .path = "member promote",
    .arguments = "<memberID or name>",
    .summary = "Promotes a non-voting member in the cluster",
    .details = "A learner that has caught up with the leader votes from now on. Rejected while it is behind.",
    .examples =
        "cairnctl member list                       shows IDs and learners\n"
        "cairnctl member promote 40b1a58b25ee520b",
};

absl::Status RunMemberPromote(CommandContext& context, const Arguments& arguments) {
  return ChangeNamedMember(context, arguments, &kv::client::Cluster::MemberPromote, "promoted in");
}

}  // namespace

constexpr CliCommand kMemberPromoteCommand = {kMemberPromoteUsage, WithoutFlags<RunMemberPromote>};

}  // namespace cairn::ctl
