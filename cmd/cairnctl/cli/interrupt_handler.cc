#include "cmd/cairnctl/cli/interrupt_handler.h"

#include <absl/synchronization/mutex.h>
#include <pthread.h>

#include <csignal>

#include "raft/base/assert.h"

namespace cairn::ctl {
namespace {

sigset_t Signals() {
  sigset_t set;
  sigemptyset(&set);
  sigaddset(&set, SIGINT);
  sigaddset(&set, SIGTERM);
  return set;
}

}  // namespace

InterruptHandler::InterruptHandler() {
  const sigset_t set = Signals();
  const int error = pthread_sigmask(SIG_BLOCK, &set, nullptr);
  CAIRN_ASSERT(error == 0, "cannot block signals: error {}", error);
  thread_ = std::thread([this] { Run(); });
}

InterruptHandler::~InterruptHandler() {
  ending_ = true;
  // Wakes only that thread, which then exits.
  pthread_kill(thread_.native_handle(), SIGTERM);
  thread_.join();
}

void InterruptHandler::Run() {
  const sigset_t set = Signals();
  while (!ending_) {
    int signal = 0;
    const int error = sigwait(&set, &signal);
    CAIRN_ASSERT(error == 0, "cannot wait for signals: error {}", error);
    if (!ending_) source_.request_stop();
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

}  // namespace cairn::ctl
