#include "cmd/cairnctl/cli/signals.h"

#include <absl/synchronization/mutex.h>
#include <pthread.h>

#include <atomic>
#include <cerrno>
#include <csignal>
#include <tuple>

#include "raft/base/assert.h"
#include "raft/thread/thread.h"

namespace cairn::ctl {
namespace {

sigset_t Signals(std::initializer_list<int> more) {
  sigset_t set;
  sigemptyset(&set);
  sigaddset(&set, SIGINT);
  sigaddset(&set, SIGTERM);
  for (const int signal : more) {
    struct sigaction action{};
    if (sigaction(signal, nullptr, &action) == 0 && action.sa_handler != SIG_IGN) sigaddset(&set, signal);
  }
  return set;
}

std::atomic<int> deferred_signal = 0;

}  // namespace

InterruptHandler::InterruptHandler(std::initializer_list<int> more,
                                   std::function<void(const siginfo_t&)> on_signal)
    : signals_(Signals(more)), on_signal_(std::move(on_signal)) {
  const int error = pthread_sigmask(SIG_BLOCK, &signals_, nullptr);
  CAIRN_ASSERT(error == 0, "cannot block signals: error {}", error);
  thread_ = Thread("ctl-signals", [this](const std::stop_token& ending) { Run(ending); });
}

void InterruptHandler::Run(const std::stop_token& ending) {
  // The signal goes only to this thread, which has blocked it.
  const std::stop_callback wake(ending, [self = pthread_self()] { pthread_kill(self, SIGTERM); });
  while (!ending.stop_requested()) {
    siginfo_t signal{};
    if (sigwaitinfo(&signals_, &signal) < 0) {
      CAIRN_ASSERT(errno == EINTR, "cannot wait for signals: error {}", errno);
    } else if (!ending.stop_requested()) {
      last_signal_ = signal.si_signo;
      if (on_signal_) on_signal_(signal);
      source_.request_stop();
    }
  }
}

void InterruptHandler::WaitOr(const std::stop_token& other) const {
  absl::Mutex mu;
  bool over = false;
  const auto end = [&] {
    const absl::MutexLock lock(&mu);
    over = true;
  };
  const std::stop_callback on_signal(token(), end);
  const std::stop_callback on_other(other, end);
  const absl::MutexLock lock(&mu);
  mu.Await(absl::Condition(&over));
}

void DieOf(int signal) {
  sigset_t set;
  sigemptyset(&set);
  sigaddset(&set, signal);
  pthread_sigmask(SIG_UNBLOCK, &set, nullptr);
  std::ignore = std::raise(signal);
}

DeferredSignals::DeferredSignals() {
  struct sigaction defer{};
  defer.sa_handler = [](int number) { deferred_signal = number; };
  defer.sa_flags = static_cast<int>(SA_RESTART | SA_RESETHAND);
  for (std::size_t i = 0; i < kSignals.size(); ++i) {
    sigaction(kSignals[i], nullptr, &previous_[i]);
    if (previous_[i].sa_handler == SIG_DFL) sigaction(kSignals[i], &defer, nullptr);
  }
}

DeferredSignals::~DeferredSignals() {
  for (std::size_t i = 0; i < kSignals.size(); ++i) sigaction(kSignals[i], &previous_[i], nullptr);
  if (pending()) std::ignore = std::raise(deferred_signal);
}

bool DeferredSignals::pending() { return deferred_signal != 0; }

}  // namespace cairn::ctl
