#include "cmd/cairnctl/commands/lease/holder.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>

#include "cmd/cairnctl/cli/guarded_command.h"
#include "cmd/cairnctl/cli/signals.h"
#include "cmd/cairnctl/commands/lease/lease.h"
#include "cmd/cairnctl/output/go_text.h"
#include "kv/client/failure.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// As in etcdctl, a TTL that is not positive means a minute.
seconds SessionTtl(const HoldFlags& flags) { return flags.ttl.count() > 0 ? flags.ttl : seconds(60); }

std::string WaitNotice(const mvccpb::KeyValue& holder) {
  const std::string key = QuotedUnlessPlain(holder.key());
  if (holder.lease() == 0) {
    return fmt::format(
        "waiting for {}, which has no lease and never expires: if it is data, use another name\n", key);
  }
  constexpr std::size_t kMaxProposalBytes = 100;
  if (holder.value().empty()) return fmt::format("waiting for {}\n", key);
  return fmt::format("waiting for {} ({})\n", key, Quoted(holder.value().substr(0, kMaxProposalBytes)));
}

// Takes one claim through its life. All arguments must outlive it.
class Holder {
 public:
  Holder(CommandContext& context, const InterruptHandler& interrupt, const kv::client::Session& session,
         Claim& claim)
      : context_(context), interrupt_(interrupt), session_(session), claim_(claim) {}

  absl::Status Acquire(std::optional<milliseconds> timeout) {
    absl::Status status =
        claim_.Acquire({.cancel = interrupt_.token(),
                        .timeout = timeout,
                        .call = context_.call_options(),
                        .on_wait = [this](const mvccpb::KeyValue& key) { context_.Err(WaitNotice(key)); }});
    if (status.ok()) return status;
    if (!kv::client::IsHeldByAnother(status)) return WithEtcdctlMessage(status);
    return Fail(status, kTimedOut);
  }

  absl::Status HoldUntilInterrupted() {
    CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse key, ReadKey(context_, claim_.key()));
    if (key.kvs().empty()) return ReportLoss();
    if (!context_.Out(context_.printer().Get(key)).ok()) {
      claim_.Release(context_.call_options()).IgnoreError();
      return ExitWith(kError);
    }
    interrupt_.WaitOr(claim_.lost());
    return Release();
  }

  absl::Status HoldWhileRunning(GuardedCommand& command) {
    const absl::StatusOr<GuardedCommand::Result> result = Run(command);
    if (result.ok() && result->was_unattended) {
      return Fail(
          absl::AbortedError(fmt::format(
              "the command was ended, because cairnctl was paused until {} could expire", claim_.key())),
          LossCode());
    }
    absl::Status released = Release();
    if (!result.ok()) return result.status();
    // After a loss, the command's failure is most likely our own signal.
    if (result->exit.code == 0 || IsReported(released)) return released;
    if (result->exit.signal != 0 && result->exit.signal == interrupt_.last_signal()) {
      fatal_signal_ = result->exit.signal;
      return ExitWith(result->exit.code);
    }
    return Fail(absl::UnknownError(result->exit.text), result->exit.code);
  }

  // The signal that cairnctl has received and the command has died of, or 0.
  [[nodiscard]] int fatal_signal() const { return fatal_signal_; }

 private:
  absl::StatusOr<GuardedCommand::Result> Run(GuardedCommand& command) {
    const std::string key = QuotedUnlessPlain(claim_.key());
    const std::stop_callback on_loss(claim_.lost(), [&] {
      command.Terminate();  // First, because standard error may block.
      context_.Err(fmt::format("warning: {} is not held any more; ending the command\n", key));
    });
    return command.Run({"ETCD_LOCK_KEY=" + claim_.key(), fmt::format("ETCD_LOCK_REV={}", claim_.revision())});
  }

  // Reports a loss, and only returns any other error. A key that still has its create revision was never
  // deleted, so no other client has had its turn. Claim::lost() may not have heard of a deletion yet.
  absl::Status Release() {
    if (claim_.lost().stop_requested()) return ReportLoss();
    const absl::StatusOr<pb::RangeResponse> now = ReadKey(context_, claim_.key());
    if (!now.ok())
      return FailedTo(fmt::format("confirm that {} was held to the end", claim_.key()), now.status());
    if (now->kvs().empty() || now->kvs(0).create_revision() != claim_.token()) return ReportLoss();
    return claim_.Release(context_.call_options());
  }

  absl::Status ReportLoss() {
    absl::Status lease = session_.status();
    // The key's deletion arrives before the session hears that its lease has ended.
    if (lease.ok()) {
      lease = context_.client().lease().KeepAliveOnce(session_.lease(), context_.call_options()).status();
      if (!absl::IsNotFound(lease)) lease = absl::OkStatus();
    }
    if (!lease.ok()) return Fail(WithMessage(lease, claim_.expiry_message()), LossCode());
    return Fail(absl::AbortedError(
                    fmt::format("{} was lost, so another client may have held it meanwhile", claim_.key())),
                LossCode());
  }

  [[nodiscard]] ExitCode LossCode() const { return context_.options().has_etcd_name() ? kError : kLockLost; }

  absl::Status Fail(const absl::Status& why, int code) {
    context_.Report(why).IgnoreError();
    return ExitWith(code);
  }

  CommandContext& context_;
  const InterruptHandler& interrupt_;
  const kv::client::Session& session_;
  Claim& claim_;
  int fatal_signal_ = 0;
};

// Returns null without a command.
absl::StatusOr<std::unique_ptr<GuardedCommand>> PrepareCommand(const CommandContext& context,
                                                               const HoldFlags& flags,
                                                               const std::vector<std::string>& command) {
  if (command.empty()) return nullptr;
  // A buffer would take the command's input along with a password.
  std::setvbuf(stdin, nullptr, _IONBF, 0);
  // The lease is renewed after each third of its TTL, so it outlasts cairnctl by two thirds. The cluster
  // raises a very short TTL, and the upper limit keeps the deadlines from overflowing.
  constexpr seconds kLongest = std::chrono::days(365);
  const milliseconds third = milliseconds(std::clamp(SessionTtl(flags), seconds(3), kLongest)) / 3;
  return GuardedCommand::Prepare({.command = command,
                                  .empty_input = context.options().has_etcd_name(),
                                  .kill_after = std::min<milliseconds>(flags.kill_after, kLongest),
                                  .kill_orphan_after = std::min(flags.kill_after, third),
                                  .heartbeat_timeout = 2 * third});
}

}  // namespace

void HoldFlags::AddTo(FlagSet& flags) {
  flags.Add("ttl", &ttl, "time without a keepalive after which the key expires, such as 30 or 30s")
      .Add("timeout", &timeout, "give up with exit code 8 after this time; 0 only tries; not given: no limit")
      .Add("kill-after", &kill_after, "time between SIGTERM and SIGKILL when the command has to be ended");
}

absl::Status Hold(CommandContext& context, const HoldFlags& flags, const std::vector<std::string>& command,
                  absl::FunctionRef<std::unique_ptr<Claim>(kv::client::Session&)> make) {
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<GuardedCommand> guarded,
                         PrepareCommand(context, flags, command));
  const InterruptHandler interrupt({SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2}, [&](const siginfo_t& signal) {
    if (guarded != nullptr) guarded->Forward(signal);
  });
  // With a command, only the child prints.
  CAIRN_RETURN_IF_ERROR(guarded == nullptr ? context.Prepare() : context.PrepareClient());
  CAIRN_ASSIGN_OR_RETURN(const auto session,
                         kv::client::Session::Open(
                             context.client(), {.ttl = SessionTtl(flags), .call = context.call_options()}));
  const std::unique_ptr<Claim> claim = make(*session);
  Holder holder(context, interrupt, *session, *claim);
  absl::Status result =
      holder.Acquire(context.flags().IsSet("timeout") ? std::optional(flags.timeout) : std::nullopt);
  if (result.ok())
    result = guarded == nullptr ? holder.HoldUntilInterrupted() : holder.HoldWhileRunning(*guarded);
  result = context.Report(result);  // Before Close(), which may wait for a cluster that is down.
  // Best effort: the lease expires anyway.
  session->Close(context.call_options()).IgnoreError();
  // A shell leaves a loop, and systemd counts a stop as clean, only if the process has died of the signal.
  if (holder.fatal_signal() == SIGINT || holder.fatal_signal() == SIGTERM) DieOf(holder.fatal_signal());
  return result;
}

}  // namespace cairn::ctl
