#include "cmd/cairnctl/cli/guarded_command.h"

#include <absl/memory/memory.h>
#include <fmt/format.h>
#include <sys/wait.h>

#include <cerrno>

#include "raft/base/errno_text.h"
#include "raft/base/status.h"
#include "raft/thread/thread.h"

namespace cairn::ctl {

using Kind = GuardMessage::Kind;

absl::StatusOr<std::unique_ptr<GuardedCommand>> GuardedCommand::Prepare(GuardOptions options) {
  CAIRN_ASSIGN_OR_RETURN(auto ends, GuardChannel::OpenPair());
  const pid_t guard = fork();
  if (guard < 0) return absl::UnavailableError(fmt::format("cannot start a process: {}", ErrnoText(errno)));
  if (guard == 0) {
    ends.first.Close();
    RunGuard(options, ends.second);
  }
  return absl::WrapUnique(new GuardedCommand(std::move(options), std::move(ends.first), guard));
}

GuardedCommand::~GuardedCommand() {
  channel_.Close();
  while (waitpid(guard_, nullptr, 0) < 0 && errno == EINTR) continue;
}

absl::StatusOr<GuardedCommand::Result> GuardedCommand::Run(const std::vector<std::string>& variables) {
  for (const std::string& variable : variables) channel_.Send({.kind = Kind::kVariable, .text = variable});
  has_started_ = true;
  channel_.Send({.kind = Kind::kStart});
  const Thread heartbeats("ctl-heartbeat", [this](const std::stop_token& stop) {
    while (SleepUnlessStopped(stop, options_.heartbeat_timeout / 8))
      channel_.Send({.kind = Kind::kHeartbeat});
  });
  bool was_unattended = false;
  while (const std::optional<GuardMessage> report = channel_.Receive()) {
    if (report->kind == Kind::kCannotStart) return StartError(options_.command[0], variables, report->number);
    if (report->kind == Kind::kUnattended) was_unattended = true;
    if (report->kind == Kind::kEnded)
      return Result{.exit = ToChildExit(report->number), .was_unattended = was_unattended};
  }
  return absl::UnknownError("the command was killed with its guard process; its own children may still run");
}

void GuardedCommand::Forward(const siginfo_t& signal) {
  // The kernel's SIGHUP may have gone only to the session's leader.
  const bool is_typed = signal.si_code == SI_KERNEL && signal.si_signo != SIGHUP;
  const bool group_has_it = is_typed || (signal.si_signo == SIGTERM && has_started_ && witness_.GroupGotIt());
  channel_.Send({.kind = group_has_it ? Kind::kGroupSignal : Kind::kSignal, .number = signal.si_signo});
}

void GuardedCommand::Terminate() const { channel_.Send({.kind = Kind::kTerminate}); }

}  // namespace cairn::ctl
