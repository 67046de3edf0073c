#pragma once

#include <array>
#include <atomic>
#include <csignal>
#include <functional>
#include <initializer_list>
#include <stop_token>

#include "raft/thread/thread.h"

namespace cairn::ctl {

// Turns SIGINT and SIGTERM into a stop request, for commands that must clean up before they exit. Further
// signals are ignored, because calls in flight have deadlines.
//
// Owns a thread that waits for the signals. REQUIRES: only one exists at a time, and it is created before
// CommandContext::Prepare() or any other thread starts, so that all threads inherit the signal mask.
class InterruptHandler {
 public:
  InterruptHandler() : InterruptHandler({}, nullptr) {}
  // Also handles the signals in `more`, unless they are ignored, as under nohup. `on_signal` gets every
  // signal, on the handler's thread.
  InterruptHandler(std::initializer_list<int> more, std::function<void(const siginfo_t&)> on_signal);

  InterruptHandler(const InterruptHandler&) = delete;
  InterruptHandler& operator=(const InterruptHandler&) = delete;

  std::stop_token token() const { return source_.get_token(); }
  [[nodiscard]] int last_signal() const { return last_signal_; }  // 0: none yet.

  // Blocks until a signal arrives or `other` is stopped.
  void WaitOr(const std::stop_token& other) const;

 private:
  void Run(const std::stop_token& ending);

  const sigset_t signals_;
  const std::function<void(const siginfo_t&)> on_signal_;
  std::atomic<int> last_signal_ = 0;
  std::stop_source source_;
  Thread thread_;  // Declared last, because it uses the other fields.
};

// Ends the process by a signal that an InterruptHandler has taken. Returns if the signal is ignored.
void DieOf(int signal);

// Delays a signal that would end the process until this object is destroyed, so that a step can clean up. A
// second one ends it at once. Unlike InterruptHandler, it leaves the rest of a command, such as a prompt,
// interruptible. REQUIRES: only one exists at a time.
class DeferredSignals {
 public:
  DeferredSignals();
  ~DeferredSignals();
  DeferredSignals(const DeferredSignals&) = delete;
  DeferredSignals& operator=(const DeferredSignals&) = delete;

  static bool pending();

 private:
  static constexpr std::array kSignals = {SIGINT, SIGTERM, SIGHUP, SIGPIPE};
  std::array<struct sigaction, kSignals.size()> previous_{};
};

}  // namespace cairn::ctl
