#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/member/member_arguments.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kMemberUpdateUsage = {
    .path = "member update",
    .arguments = "<memberID or name> [options]",
    .summary = "Updates a member in the cluster",
    .details =
        "The others reach it at its new peer URLs from now on. Restart it with the same ones: "
        "--listen-peer-urls.",
    .examples = "cairnctl member update 8e9e05c52164694d --peer-urls=http://n7.example:2380",
};

struct MemberUpdateFlags {
  std::string peer_urls;

  void AddTo(FlagSet& flags) {
    flags.Add("peer-urls", &peer_urls, "comma separated peer URLs for the updated member");
  }
};

absl::Status RunMemberUpdate(CommandContext& context, const Arguments& arguments,
                             const MemberUpdateFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const std::string argument, MemberArgument(arguments));
  CAIRN_ASSIGN_OR_RETURN(const std::vector<std::string> urls, PeerUrls(flags.peer_urls));
  // etcd 3.4 crashes on an invalid URL.
  CAIRN_RETURN_IF_ERROR(CheckPeerUrls(urls));
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  CAIRN_ASSIGN_OR_RETURN(const std::uint64_t member, ResolveMember(context, argument));
  CAIRN_ASSIGN_OR_RETURN(const pb::MemberUpdateResponse response,
                         context.client().cluster().MemberUpdate(member, urls, context.call_options()));
  return context.Write(
      context.printer().MemberChange(MemberMessage(member, "updated in", response.header()), response));
}

}  // namespace

constexpr CliCommand kMemberUpdateCommand = {kMemberUpdateUsage,
                                             WithFlags<MemberUpdateFlags, RunMemberUpdate>};

}  // namespace cairn::ctl
