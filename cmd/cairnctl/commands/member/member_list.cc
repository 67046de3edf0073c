#include <optional>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/kv/requests.h"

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

class MemberListCommand final : public Command {
 public:
  const Usage& usage() const override { return kMemberListUsage; }
  void AddFlags(FlagSet& flags) override { flags_.AddTo(flags); }

  int Run(CommandContext& context, const FlagSet::Parsed&) override {
    const absl::StatusOr<pb::MemberListRequest> request = flags_.Request();
    if (!request.ok()) return context.Fail(request.status());
    if (absl::Status status = context.Prepare(); !status.ok()) return context.Fail(status);
    const absl::StatusOr<pb::MemberListResponse> response =
        kv::client::Caller(context.client().endpoints())
            .Call(kv::client::CallKind::kRead, context.call_options(), std::nullopt, *request,
                  &pb::Cluster::Stub::MemberList);
    if (!response.ok()) return context.Fail(response.status());
    return context.Out(context.printer().MemberList(*response));
  }

 private:
  MemberListFlags flags_;
};

}  // namespace

std::unique_ptr<Command> NewMemberListCommand() { return std::make_unique<MemberListCommand>(); }

}  // namespace cairn::ctl
