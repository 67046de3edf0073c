#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/signals.h"
#include "cmd/cairnctl/commands/lease/held_key.h"
#include "kv/client/election.h"
#include "kv/client/election_view.h"
#include "raft/base/status.h"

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

struct ElectFlags {
  bool listen = false;

  void AddTo(FlagSet& flags) { flags.Add("listen", &listen, "observation mode", {}, 'l'); }
};

absl::Status LeadElection(CommandContext& context, const InterruptHandler& interrupt, const std::string& name,
                          const std::string& proposal, kv::client::Session& lease) {
  kv::client::Election election(lease, name);
  const absl::Status won = election.Campaign(
      proposal, {.cancel = interrupt.token(), .timeout = {}, .call = context.call_options()});
  if (!won.ok()) return WithEtcdctlMessage(won);
  CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse key, ReadKey(context, election.key()));
  if (!context.Out(context.printer().Get(key)).ok()) {
    election.Resign(context.call_options()).IgnoreError();
    return ExitWith(kError);
  }
  interrupt.WaitOr(lease.lost());
  if (!interrupt.token().stop_requested()) {
    return WithMessage(lease.status(), "elect: session expired");
  }
  return election.Resign(context.call_options());
}

absl::Status Campaign(CommandContext& context, const InterruptHandler& interrupt, const std::string& name,
                      const std::string& proposal) {
  CAIRN_ASSIGN_OR_RETURN(const auto lease, OpenSession(context, /*ttl=*/0));
  absl::Status result = context.Report(LeadElection(context, interrupt, name, proposal, *lease));
  // Best effort: the lease expires anyway.
  lease->Close(context.call_options()).IgnoreError();
  return result;
}

absl::Status ObserveElection(CommandContext& context, const InterruptHandler& interrupt,
                             const std::string& name) {
  const kv::client::ElectionView view(context.client(), name);
  const absl::Status end = view.Observe(
      [&](const pb::RangeResponse& leader) { return context.Out(context.printer().Get(leader)); },
      {.cancel = interrupt.token(), .timeout = {}, .call = context.call_options()});
  if (interrupt.token().stop_requested()) return absl::OkStatus();
  // Out() has already reported an output error.
  if (absl::IsAborted(end)) return ExitWith(kError);
  return WithMessage(end, "elect: observer lost");
}

absl::Status RunElect(CommandContext& context, const Arguments& arguments, const ElectFlags& flags) {
  if (arguments.size() != 1 && arguments.size() != 2) {
    return BadArguments("elect takes one election name argument and an optional proposal argument");
  }
  const bool campaigns = arguments.size() == 2;
  if (!campaigns && !flags.listen) return BadArguments("no proposal argument but -l not set");
  if (campaigns && flags.listen) return BadArguments("proposal given but -l is set");
  const InterruptHandler interrupt;
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  return campaigns ? Campaign(context, interrupt, arguments[0], arguments[1])
                   : ObserveElection(context, interrupt, arguments[0]);
}

}  // namespace

constexpr CliCommand kElectCommand = {kElectUsage, WithFlags<ElectFlags, RunElect>};

}  // namespace cairn::ctl
