#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/lease/lease_arguments.h"

namespace cairn::ctl {
namespace {

constexpr Usage kLeaseTimetoliveUsage = {
    .path = "lease timetolive",
    .arguments = "<leaseID>",
    .summary = "Gets lease information",
    .details =
        "Prints the TTL it was granted, and how many whole seconds are left. Asking does not renew it.",
    .examples =
        "cairnctl lease timetolive 32695410dcc0ca06\n"
        "cairnctl lease timetolive 32695410dcc0ca06 --keys   and the keys that go away with it",
};

class LeaseTimeToLiveCommand final : public Command {
 public:
  const Usage& usage() const override { return kLeaseTimetoliveUsage; }
  void AddFlags(FlagSet& flags) override { flags.Add("keys", &keys_, "get keys attached to this lease"); }

  int Run(CommandContext& context, const FlagSet::Parsed& parsed) override {
    const absl::StatusOr<std::int64_t> lease =
        LeaseArgument(parsed.arguments, "lease timetolive command needs lease ID as argument");
    if (!lease.ok()) return context.Fail(lease.status());
    if (absl::Status status = context.Prepare(); !status.ok()) return context.Fail(status);
    const auto keys = keys_ ? kv::client::AttachedKeys::kInclude : kv::client::AttachedKeys::kLeaveOut;
    absl::StatusOr<pb::LeaseTimeToLiveResponse> response =
        context.client().lease().TimeToLive(*lease, keys, context.call_options());
    if (!response.ok()) return context.Fail(BadConnection(response.status()));
    return context.Out(
        context.printer().LeaseTimeToLive({.left = *std::move(response), .keys_requested = keys_}));
  }

 private:
  bool keys_ = false;
};

}  // namespace

std::unique_ptr<Command> NewLeaseTimeToLiveCommand() { return std::make_unique<LeaseTimeToLiveCommand>(); }

}  // namespace cairn::ctl
