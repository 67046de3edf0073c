#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/member/member_arguments.h"
#include "cmd/cairnctl/commands/member/new_member.h"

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

class MemberAddCommand final : public Command {
 public:
  const Usage& usage() const override { return kMemberAddUsage; }
  void AddFlags(FlagSet& flags) override {
    flags.Add("learner", &learner_, "add it as a learner, which replicates but does not vote")
        .Add("peer-urls", &peer_urls_, "comma separated peer URLs for the new member");
  }

  int Run(CommandContext& context, const FlagSet::Parsed& parsed) override {
    const absl::StatusOr<std::string> name = NameOf(parsed.arguments);
    if (!name.ok()) return context.Fail(name.status());
    const absl::StatusOr<std::vector<std::string>> urls = PeerUrls(peer_urls_);
    if (!urls.ok()) return context.Fail(urls.status());
    if (absl::Status status = CheckPeerUrls(*urls); !status.ok()) return context.Fail(status);
    if (absl::Status status = context.Prepare(); !status.ok()) {
      return context.Fail(status);
    }
    const kv::client::MemberKind kind =
        learner_ ? kv::client::MemberKind::kLearner : kv::client::MemberKind::kVoter;
    const absl::StatusOr<pb::MemberAddResponse> response =
        context.client().cluster().MemberAdd(*urls, kind, context.call_options());
    if (!response.ok()) return context.Fail(response.status());
    const std::uint64_t id = response->member().id();
    std::string out =
        context.printer().MemberChange(MemberMessage(id, "added to", response->header()), *response);
    if (context.options().format == "simple") {
      out += SettingsOf({.id = id, .name = *name, .peer_urls = peer_urls_}, response->members());
    }
    return context.Out(out);
  }

 private:
  static absl::StatusOr<std::string> NameOf(const std::vector<std::string>& arguments) {
    if (arguments.empty()) return BadArguments("member name not provided");
    if (arguments.size() == 1) return arguments[0];
    std::string message = "too many arguments";
    for (const std::string& argument : arguments) {
      if (argument.starts_with("http")) message += ", did you mean --peer-urls=" + argument;
    }
    return BadArguments(message);
  }

  std::string peer_urls_;
  bool learner_ = false;
};

}  // namespace

std::unique_ptr<Command> NewMemberAddCommand() { return std::make_unique<MemberAddCommand>(); }

}  // namespace cairn::ctl
