#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/member/member_arguments.h"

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

class MemberUpdateCommand final : public Command {
 public:
  const Usage& usage() const override { return kMemberUpdateUsage; }
  void AddFlags(FlagSet& flags) override {
    flags.Add("peer-urls", &peer_urls_, "comma separated peer URLs for the updated member");
  }

  int Run(CommandContext& context, const FlagSet::Parsed& parsed) override {
    const absl::StatusOr<std::string> argument = MemberArgument(parsed.arguments);
    if (!argument.ok()) return context.Fail(argument.status());
    const absl::StatusOr<std::vector<std::string>> urls = PeerUrls(peer_urls_);
    if (!urls.ok()) return context.Fail(urls.status());
    // etcd 3.4 crashes on an invalid URL.
    if (absl::Status status = CheckPeerUrls(*urls); !status.ok()) return context.Fail(status);
    if (absl::Status status = context.Prepare(); !status.ok()) {
      return context.Fail(status);
    }
    const absl::StatusOr<std::uint64_t> member = ResolveMember(context, *argument);
    if (!member.ok()) return context.Fail(member.status());
    const absl::StatusOr<pb::MemberUpdateResponse> response =
        context.client().cluster().MemberUpdate(*member, *urls, context.call_options());
    if (!response.ok()) return context.Fail(response.status());
    return context.Out(
        context.printer().MemberChange(MemberMessage(*member, "updated in", response->header()), *response));
  }

 private:
  std::string peer_urls_;
};

}  // namespace

std::unique_ptr<Command> NewMemberUpdateCommand() { return std::make_unique<MemberUpdateCommand>(); }

}  // namespace cairn::ctl
