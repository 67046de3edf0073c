#include "cmd/cairnctl/cli/guard_process.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <tuple>

#include "cmd/cairnctl/cli/process_tree.h"

namespace cairn::ctl {
namespace {

using Clock = std::chrono::steady_clock;
using Kind = GuardMessage::Kind;
using std::chrono::milliseconds;

// No event tells that a process was forked just before SIGKILL reached its parent.
constexpr milliseconds kRescanInterval{500};
constexpr milliseconds kKillInterval{20};

bool AsksToStop(int signal) { return signal != SIGUSR1 && signal != SIGUSR2; }

class Guard {
 public:
  Guard(const GuardOptions& options, const GuardChannel& channel) : options_(options), channel_(channel) {}

  // Returns the command's status, when nothing of it is left to wait for.
  int Run() {
    Prepare();
    if (const int signal = AwaitStart(); signal != 0) return W_EXITCODE(0, signal);
    if (!Start()) return W_EXITCODE(EXIT_FAILURE, 0);
    while (!IsOver()) {
      AwaitEvent();
      EnforceDeadlines();
    }
    return *status_;
  }

 private:
  void Prepare() {
    sigset_t signals;
    sigfillset(&signals);
    pthread_sigmask(SIG_SETMASK, &signals, &inherited_mask_);
    std::signal(SIGCHLD, SIG_DFL);  // If it is ignored, waitpid() returns no status.
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    prctl(PR_SET_NAME, "cairn-guard");  // So that `killall -9 cairnctl` spares it.
  }

  // Returns 0, or the signal that has come first and keeps the command from starting.
  int AwaitStart() {
    while (const std::optional<GuardMessage> order = channel_.Receive()) {
      if (order->kind == Kind::kStart) return 0;
      if (order->kind != Kind::kVariable) return order->kind == Kind::kTerminate ? SIGTERM : order->number;
      variables_.push_back(order->text);
    }
    return SIGTERM;
  }

  bool Start() {
    sigset_t child_signal;
    sigemptyset(&child_signal);
    sigaddset(&child_signal, SIGCHLD);
    child_events_.reset(signalfd(-1, &child_signal, SFD_CLOEXEC | SFD_NONBLOCK));
    const pid_t guard = getpid();
    command_ = child_events_.valid() ? fork() : -1;
    if (command_ == 0) Exec(guard);
    if (command_ < 0) {
      channel_.Send({.kind = Kind::kCannotStart, .number = errno});
      return false;
    }
    // The command stays in cairnctl's job and keeps the terminal. What stops or kills that job must spare the
    // guard.
    setsid();
    // A SIGTERM to the group may have come before the command existed, and cairnctl does not pass that on.
    if (sigset_t pending; sigpending(&pending) == 0 && sigismember(&pending, SIGTERM) == 1)
      kill(command_, SIGTERM);
    last_heartbeat_ = Clock::now();
    return true;
  }

  // NOLINTBEGIN(concurrency-mt-unsafe): the process has one thread.
  [[noreturn]] void Exec(pid_t guard) {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != guard) _exit(EXIT_FAILURE);
    if (options_.empty_input) std::ignore = std::freopen("/dev/null", "r", stdin);
    for (std::string& variable : variables_) putenv(variable.data());
    std::vector<std::string> words = options_.command;
    std::vector<char*> arguments(words.size() + 1);
    std::ranges::transform(words, arguments.begin(), [](std::string& word) { return word.data(); });
    pthread_sigmask(SIG_SETMASK, &inherited_mask_, nullptr);
    execvp(arguments[0], arguments.data());
    channel_.Send({.kind = Kind::kCannotStart, .number = errno});
    _exit(EXIT_FAILURE);
  }
  // NOLINTEND(concurrency-mt-unsafe)

  void AwaitEvent() {
    const Clock::time_point due = kill_at_.value_or(last_heartbeat_ + options_.heartbeat_timeout);
    const milliseconds timeout =
        std::clamp(std::chrono::ceil<milliseconds>(due - Clock::now()), kKillInterval, kRescanInterval);
    std::array<pollfd, 2> events = {{{.fd = is_orphan_ ? -1 : channel_.fd(), .events = POLLIN, .revents = 0},
                                     {.fd = child_events_.get(), .events = POLLIN, .revents = 0}}};
    poll(events.data(), events.size(), static_cast<int>(timeout.count()));
    signalfd_siginfo ignored{};
    std::ignore = read(child_events_.get(), &ignored, sizeof(ignored));
    if (events[0].revents != 0) Obey(channel_.Receive());
  }

  void Obey(const std::optional<GuardMessage>& order) {
    last_heartbeat_ = Clock::now();
    if (!order) {
      is_orphan_ = true;
      Terminate(options_.kill_orphan_after);
    } else if (order->kind == Kind::kTerminate) {
      Terminate(options_.kill_after);
    } else if (order->kind == Kind::kSignal || order->kind == Kind::kGroupSignal) {
      was_asked_to_stop_ = was_asked_to_stop_ || AsksToStop(order->number);
      // Many programs take a second signal as the order to skip their cleanup.
      const bool has_it = order->kind == Kind::kGroupSignal && getpgid(command_) == group_;
      if (!status_ && !has_it) kill(command_, order->number);
    }
  }

  void EnforceDeadlines() {
    if (!kill_at_ && Clock::now() >= last_heartbeat_ + options_.heartbeat_timeout) {
      Terminate(options_.kill_after);
      channel_.Send({.kind = Kind::kUnattended});
    }
    if (kill_at_ && Clock::now() >= *kill_at_) SignalAll({SIGKILL});
  }

  void Terminate(milliseconds grace) {
    if (!kill_at_) SignalAll({SIGTERM, SIGCONT});  // A stopped process would not see SIGTERM.
    kill_at_ = std::min(kill_at_.value_or(Clock::time_point::max()), Clock::now() + grace);
  }

  void SignalAll(std::initializer_list<int> signals) const {
    std::vector<pid_t> processes = Descendants();
    if (processes.empty() && !status_) processes.push_back(command_);
    for (const int signal : signals) {
      for (const pid_t process : processes) kill(process, signal);
    }
  }

  // Returns whether any child is left.
  bool Reap() {
    int status = 0;
    pid_t ended = 0;
    while ((ended = waitpid(-1, &status, WNOHANG)) > 0) {
      if (ended != command_ || status_) continue;
      status_ = status;
      // It may die of a typed Ctrl-C before cairnctl has passed that on.
      was_asked_to_stop_ = was_asked_to_stop_ || WIFSIGNALED(status);
    }
    return ended == 0;
  }

  bool IsOver() {
    const bool has_children = Reap();
    if (!status_) return false;
    if (!has_children) return true;
    if (was_asked_to_stop_ || options_.ends_leftovers) Terminate(options_.kill_after);
    return !kill_at_ || Descendants().empty();
  }

  const GuardOptions& options_;
  const GuardChannel& channel_;
  const pid_t group_ = getpgrp();  // cairnctl's, and at first the command's.
  sigset_t inherited_mask_{};
  std::vector<std::string> variables_;
  UniqueFd child_events_;
  pid_t command_ = 0;
  std::optional<int> status_;  // Once set, `command_` may name an unrelated process.
  bool is_orphan_ = false;
  bool was_asked_to_stop_ = false;
  Clock::time_point last_heartbeat_;
  std::optional<Clock::time_point> kill_at_;  // Set when SIGTERM has gone to all processes.
};

}  // namespace

void RunGuard(const GuardOptions& options, const GuardChannel& channel) {
  channel.Send({.kind = Kind::kEnded, .number = Guard(options, channel).Run()});
  // Closing a socket with unread messages would make cairnctl's next read fail.
  while (channel.Receive()) continue;
  _exit(EXIT_SUCCESS);
}

}  // namespace cairn::ctl
