#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/member/member_arguments.h"
#include "cmd/cairnctl/commands/member/new_member.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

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

}  // namespace

constexpr CliCommand kMemberAddCommand = {kMemberAddUsage, WithFlags<MemberAddFlags, RunMemberAdd>};

}  // namespace cairn::ctl
