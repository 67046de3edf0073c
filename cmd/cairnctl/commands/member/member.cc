#include <fmt/format.h>

#include <cstdint>
#include <optional>
#include <string_view>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/endpoint_set.h"
#include "cmd/cairnctl/cli/stray_arguments.h"
#include "cmd/cairnctl/commands/kv/requests.h"
#include "cmd/cairnctl/commands/member/member_arguments.h"
#include "cmd/cairnctl/commands/member/new_member.h"
#include "kv/client/cluster.h"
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

absl::Status RunMemberList(CommandContext& context, const Arguments& arguments,
                           const MemberListFlags& flags) {
  CAIRN_RETURN_IF_ERROR(RejectStrayArguments(context, arguments));
  CAIRN_ASSIGN_OR_RETURN(const pb::MemberListRequest request, flags.Request());
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  CAIRN_ASSIGN_OR_RETURN(const pb::MemberListResponse response,
                         kv::client::Caller(context.client().endpoints())
                             .Call(kv::client::CallKind::kRead, context.call_options(), std::nullopt, request,
                                   &pb::Cluster::Stub::MemberList));
  return context.Write(context.printer().MemberList(response));
}

constexpr Usage kMemberAddUsage = {
    .path = "member add",
    .arguments = "<memberName> [options]",
    .summary = "Adds a member into the cluster",
    .details =
        "Prints the settings to start it with, as variables of its environment; its data directory must be\n"
        "empty. Add one member at a time and start it before the next. With --learner it first gets the\n"
        "data, and votes once it has been promoted: until then it does not count towards the quorum. To put "
        "a\n"
        "new member in the place of an old one, see `member replace`.",
    .examples =
        "cairnctl member add n4 --peer-urls=http://n4.example:2380 --learner\n"
        "cairnctl member promote 40b1a58b25ee520b",
};

struct MemberAddFlags {
  std::string peer_urls;
  bool learner = false;

  void AddTo(FlagSet& flags) {
    flags.Add("learner", &learner, "add it as a learner, which replicates but does not vote")
        .Add("peer-urls", &peer_urls, "comma separated peer URLs for the new member");
  }
};

absl::StatusOr<std::string> NewMemberName(const std::vector<std::string>& arguments) {
  if (arguments.empty()) return BadArguments("member name not provided");
  if (arguments.size() == 1) return arguments[0];
  std::string message = "too many arguments";
  for (const std::string& argument : arguments) {
    if (argument.starts_with("http")) message += ", did you mean --peer-urls=" + argument;
  }
  return BadArguments(message);
}

absl::Status RunMemberAdd(CommandContext& context, const Arguments& arguments, const MemberAddFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const std::string name, NewMemberName(arguments));
  CAIRN_ASSIGN_OR_RETURN(const std::vector<std::string> urls, PeerUrls(flags.peer_urls));
  CAIRN_RETURN_IF_ERROR(CheckPeerUrls(urls));
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  const kv::client::MemberKind kind =
      flags.learner ? kv::client::MemberKind::kLearner : kv::client::MemberKind::kVoter;
  CAIRN_ASSIGN_OR_RETURN(const pb::MemberAddResponse response,
                         context.client().cluster().MemberAdd(urls, kind, context.call_options()));
  const std::uint64_t id = response.member().id();
  std::string out =
      context.printer().MemberChange(MemberMessage(id, "added to", response.header()), response);
  if (context.options().format == "simple") {
    out += SettingsOf({.id = id, .name = name, .peer_urls = flags.peer_urls}, response.members());
  }
  return context.Write(out);
}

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

// Makes one Cluster RPC for the member that the only argument names. `outcome` is part of the success
// message, such as "promoted in".
template <typename Response>
absl::Status ChangeNamedMember(
    CommandContext& context, const Arguments& arguments,
    absl::StatusOr<Response> (kv::client::Cluster::*method)(std::uint64_t, const kv::client::CallOptions&),
    std::string_view outcome) {
  CAIRN_ASSIGN_OR_RETURN(const std::string argument, MemberArgument(arguments));
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  CAIRN_ASSIGN_OR_RETURN(const std::uint64_t member, ResolveMember(context, argument));
  CAIRN_ASSIGN_OR_RETURN(const Response response,
                         (context.client().cluster().*method)(member, context.call_options()));
  return context.Write(
      context.printer().MemberChange(MemberMessage(member, outcome, response.header()), response));
}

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

constexpr CliCommand kMemberListCommand = {kMemberListUsage, WithFlags<MemberListFlags, RunMemberList>};
constexpr CliCommand kMemberAddCommand = {kMemberAddUsage, WithFlags<MemberAddFlags, RunMemberAdd>};
constexpr CliCommand kMemberUpdateCommand = {kMemberUpdateUsage,
                                             WithFlags<MemberUpdateFlags, RunMemberUpdate>};
constexpr CliCommand kMemberRemoveCommand = {kMemberRemoveUsage, WithoutFlags<RunMemberRemove>};
constexpr CliCommand kMemberPromoteCommand = {kMemberPromoteUsage, WithoutFlags<RunMemberPromote>};
constexpr CliCommand kMoveLeaderCommand = {kMoveLeaderUsage, WithoutFlags<RunMoveLeader>};

}  // namespace cairn::ctl
