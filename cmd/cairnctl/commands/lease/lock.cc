#include "kv/client/lock.h"

#include <fmt/format.h>

#include "cmd/cairnctl/cli/child_process.h"
#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/signals.h"
#include "cmd/cairnctl/commands/lease/lease.h"
#include "cmd/cairnctl/output/go_text.h"
#include "kv/client/election.h"
#include "kv/client/election_view.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kLockUsage = {
    .path = "lock",
    .arguments = "<lockname> [exec-command arg1 arg2 ...]",
    .summary = "Acquires a named lock",
    .details =
        "Waits for its turn, prints the key that stands for the lock and holds it until it is interrupted. "
        "With a\n"
        "command it holds it while that runs, and ends with its exit code; the command sees ETCD_LOCK_KEY "
        "and\n"
        "ETCD_LOCK_REV. If the lock is lost, the command keeps running, and its success becomes exit code 1.",
    .examples =
        "cairnctl lock deploy\n"
        "cairnctl lock deploy ./deploy.sh production\n"
        "cairnctl lock deploy --ttl 30 -- sh -c 'echo $ETCD_LOCK_KEY $ETCD_LOCK_REV'",
};

struct LockFlags {
  std::int64_t ttl = 10;

  void AddTo(FlagSet& flags) {
    flags.Add("ttl", &ttl, "seconds without a keepalive after which the lock is released");
  }
};

// A key that still has its create revision was never deleted, so no other client has held the lock. The
// session alone cannot tell: it learns of an expiry late, and of a deleted key never.
absl::Status CheckHeldThroughout(CommandContext& context, const std::string& key, std::int64_t created) {
  const absl::StatusOr<pb::RangeResponse> now = ReadKey(context, key);
  if (!now.ok()) return FailedTo(fmt::format("confirm that {} was held to the end", key), now.status());
  if (!now->kvs().empty() && now->kvs(0).create_revision() == created) return absl::OkStatus();
  return absl::FailedPreconditionError(
      fmt::format("{} was lost, so another client may have held it meanwhile", key));
}

absl::Status ReleaseHeldLock(CommandContext& context, kv::client::Lock& lock) {
  CAIRN_RETURN_IF_ERROR(CheckHeldThroughout(context, lock.key(), lock.token()));
  return lock.Release(context.call_options());
}

absl::Status HoldLock(CommandContext& context, const InterruptHandler& interrupt, kv::client::Lock& lock,
                      const kv::client::Session& lease) {
  CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse key, ReadKey(context, lock.key()));
  if (key.kvs().empty()) return absl::UnknownError("lock lost on init");
  if (!context.Out(context.printer().Get(key)).ok()) {
    lock.Release(context.call_options()).IgnoreError();
    return ExitWith(kError);
  }
  interrupt.WaitOr(lease.lost());
  if (!interrupt.token().stop_requested()) {
    return WithMessage(lease.status(), "session expired");
  }
  return ReleaseHeldLock(context, lock);
}

absl::Status RunWhileLocked(CommandContext& context, kv::client::Lock& lock, const kv::client::Session& lease,
                            const std::vector<std::string>& command) {
  absl::StatusOr<ChildExit> end;
  {
    // The command runs on, because killing it may be unsafe.
    const std::stop_callback warn(lease.lost(), [&] {
      context.Err(fmt::format("warning: {} is not held any more: {}\n", Printable(lock.key()),
                              MessageOf(lease.status())));
    });
    end = RunChild(command,
                   {"ETCD_LOCK_KEY=" + lock.key(), fmt::format("ETCD_LOCK_REV={}", lock.acquired_at())});
  }
  absl::Status released = ReleaseHeldLock(context, lock);
  if (!end.ok()) return end.status();
  if (end->code != 0) {
    context.Report(absl::UnknownError(end->text)).IgnoreError();
    return ExitWith(end->code);
  }
  return released;
}

absl::Status RunLock(CommandContext& context, const Arguments& arguments, const LockFlags& flags) {
  if (arguments.empty()) {
    return BadArguments("lock takes a lock name argument and an optional command to execute");
  }
  const std::vector<std::string> command(arguments.begin() + 1, arguments.end());
  const InterruptHandler interrupt;
  // With a command, only the child prints.
  CAIRN_RETURN_IF_ERROR(command.empty() ? context.Prepare() : context.PrepareClient());
  CAIRN_ASSIGN_OR_RETURN(const auto lease, OpenSession(context, flags.ttl));
  kv::client::Lock lock(*lease, arguments[0]);
  absl::Status result =
      lock.Acquire({.cancel = interrupt.token(), .timeout = {}, .call = context.call_options()});
  if (!result.ok()) {
    result = WithEtcdctlMessage(result);
  } else if (command.empty()) {
    result = HoldLock(context, interrupt, lock, *lease);
  } else {
    result = RunWhileLocked(context, lock, *lease, command);
  }
  result = context.Report(result);  // Before Close(), which may wait for a cluster that is down.
  // Best effort: the lock is released, and the lease expires anyway.
  lease->Close(context.call_options()).IgnoreError();
  return result;
}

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
  if (key.kvs().empty()) return absl::UnknownError("elect: leadership lost on init");
  if (!context.Out(context.printer().Get(key)).ok()) {
    election.Resign(context.call_options()).IgnoreError();
    return ExitWith(kError);
  }
  interrupt.WaitOr(lease.lost());
  if (!interrupt.token().stop_requested()) {
    return WithMessage(lease.status(), "elect: session expired");
  }
  CAIRN_RETURN_IF_ERROR(CheckHeldThroughout(context, election.key(), key.kvs(0).create_revision()));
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

constexpr CliCommand kLockCommand = {kLockUsage, WithFlags<LockFlags, RunLock>};
constexpr CliCommand kElectCommand = {kElectUsage, WithFlags<ElectFlags, RunElect>};

}  // namespace cairn::ctl
