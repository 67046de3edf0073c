#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/interrupt_handler.h"
#include "cmd/cairnctl/commands/lease/held_key.h"
#include "kv/client/election.h"
#include "kv/client/election_view.h"

namespace cairn::ctl {
namespace {

constexpr Usage kElectUsage = {
    .path = "elect",
    .arguments = "<election-name> [proposal]",
    .summary = "Observes and participates in leader election",
    .details =
        "With a proposal it campaigns, waits until it leads, prints its key and leads until it is "
        "interrupted. "
        "With -l\n"
        "it prints the leader, and every change.",
    .examples =
        "cairnctl elect primary node1   campaigns\n"
        "cairnctl elect primary -l      observes",
};

class ElectCommand final : public Command {
 public:
  const Usage& usage() const override { return kElectUsage; }
  void AddFlags(FlagSet& flags) override { flags.Add("listen", &listen_, "observation mode", {}, 'l'); }

  int Run(CommandContext& context, const FlagSet::Parsed& parsed) override {
    const std::vector<std::string>& arguments = parsed.arguments;
    if (arguments.size() != 1 && arguments.size() != 2) {
      return context.Fail(
          BadArguments("elect takes one election name argument and an optional proposal argument"));
    }
    const bool campaigns = arguments.size() == 2;
    if (!campaigns && !listen_) {
      return context.Fail(BadArguments("no proposal argument but -l not set"));
    }
    if (campaigns && listen_) return context.Fail(BadArguments("proposal given but -l is set"));
    const InterruptHandler interrupt;
    if (absl::Status status = context.Prepare(); !status.ok()) return context.Fail(status);
    return campaigns ? Campaign(context, interrupt, arguments[0], arguments[1])
                     : Observe(context, interrupt, arguments[0]);
  }

 private:
  static int Campaign(CommandContext& context, const InterruptHandler& interrupt, const std::string& name,
                      const std::string& proposal) {
    const auto lease = OpenSession(context, /*ttl=*/0);
    if (!lease.ok()) return context.Fail(lease.status());
    const int code = Lead(context, interrupt, name, proposal, **lease);
    // Best effort: the lease expires anyway.
    (*lease)->Close(context.call_options()).IgnoreError();
    return code;
  }

  static int Lead(CommandContext& context, const InterruptHandler& interrupt, const std::string& name,
                  const std::string& proposal, kv::client::Session& lease) {
    kv::client::Election election(lease, name);
    const absl::Status won = election.Campaign(
        proposal, {.cancel = interrupt.token(), .timeout = {}, .call = context.call_options()});
    if (!won.ok()) return context.Fail(WithEtcdctlMessage(won));
    const absl::StatusOr<pb::RangeResponse> key = ReadKey(context, election.key());
    if (!key.ok()) return context.Fail(key.status());
    if (context.Out(context.printer().Get(*key)) != kSuccess) {
      election.Resign(context.call_options()).IgnoreError();
      return kError;
    }
    interrupt.WaitOr(lease.lost());
    if (!interrupt.token().stop_requested()) {
      return context.Fail(WithMessage(lease.status(), "elect: session expired"));
    }
    const absl::Status resigned = election.Resign(context.call_options());
    return resigned.ok() ? static_cast<int>(kSuccess) : context.Fail(resigned);
  }

  static int Observe(CommandContext& context, const InterruptHandler& interrupt, const std::string& name) {
    const kv::client::ElectionView view(context.client(), name);
    const absl::Status end = view.Observe(
        [&](const pb::RangeResponse& leader) {
          return context.Out(context.printer().Get(leader)) == kSuccess ? absl::OkStatus()
                                                                        : absl::AbortedError("");
        },
        {.cancel = interrupt.token(), .timeout = {}, .call = context.call_options()});
    if (interrupt.token().stop_requested()) return kSuccess;
    // Out() has already reported an output error.
    if (absl::IsAborted(end)) return kError;
    return context.Fail(WithMessage(end, "elect: observer lost"));
  }

  bool listen_ = false;
};

}  // namespace

std::unique_ptr<Command> NewElectCommand() { return std::make_unique<ElectCommand>(); }

}  // namespace cairn::ctl
