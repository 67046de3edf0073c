#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/interrupt.h"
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

  int Run(Session& session, const FlagSet::Parsed& parsed) override {
    const std::vector<std::string>& arguments = parsed.arguments;
    if (arguments.size() != 1 && arguments.size() != 2) {
      return session.Fail(
          BadArguments("elect takes one election name argument and an optional proposal argument"));
    }
    const bool stands = arguments.size() == 2;
    if (!stands && !listen_) {
      return session.Fail(BadArguments("no proposal argument but -l not set"));
    }
    if (stands && listen_) return session.Fail(BadArguments("proposal given but -l is set"));
    const Interrupt interrupt;
    if (absl::Status status = session.Prepare(); !status.ok()) return session.Fail(status);
    return stands ? Stand(session, interrupt, arguments[0], arguments[1])
                  : Observe(session, interrupt, arguments[0]);
  }

 private:
  static int Stand(Session& session, const Interrupt& interrupt, const std::string& name,
                   const std::string& proposal) {
    const auto lease = OpenSession(session, /*ttl=*/0);
    if (!lease.ok()) return session.Fail(lease.status());
    const int code = Lead(session, interrupt, name, proposal, **lease);
    // Best effort: the lease expires anyway.
    (*lease)->Close(session.call_options()).IgnoreError();
    return code;
  }

  static int Lead(Session& session, const Interrupt& interrupt, const std::string& name,
                  const std::string& proposal, kv::client::Session& lease) {
    kv::client::Election election(lease, name);
    const absl::Status won = election.Campaign(
        proposal, {.cancel = interrupt.token(), .timeout = {}, .call = session.call_options()});
    if (!won.ok()) return session.Fail(InGoWords(won));
    const absl::StatusOr<pb::RangeResponse> key = ReadKey(session, election.key());
    if (!key.ok()) return session.Fail(key.status());
    if (session.Out(session.printer().Get(*key)) != kSuccess) {
      election.Resign(session.call_options()).IgnoreError();
      return kError;
    }
    interrupt.WaitOr(lease.lost());
    if (!interrupt.token().stop_requested()) {
      return session.Fail(Reworded(lease.status(), "elect: session expired"));
    }
    const absl::Status resigned = election.Resign(session.call_options());
    return resigned.ok() ? static_cast<int>(kSuccess) : session.Fail(resigned);
  }

  static int Observe(Session& session, const Interrupt& interrupt, const std::string& name) {
    const kv::client::ElectionView view(session.client(), name);
    const absl::Status end = view.Observe(
        [&](const pb::RangeResponse& leader) {
          return session.Out(session.printer().Get(leader)) == kSuccess ? absl::OkStatus()
                                                                        : absl::AbortedError("");
        },
        {.cancel = interrupt.token(), .timeout = {}, .call = session.call_options()});
    if (interrupt.token().stop_requested()) return kSuccess;
    // Out() has already reported an output error.
    if (absl::IsAborted(end)) return kError;
    return session.Fail(Reworded(end, "elect: observer lost"));
  }

  bool listen_ = false;
};

}  // namespace

std::unique_ptr<Command> NewElectCommand() { return std::make_unique<ElectCommand>(); }

}  // namespace cairn::ctl
