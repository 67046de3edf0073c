#pragma once

#include <atomic>
#include <stop_token>
#include <thread>

namespace cairn::ctl {

// Turns SIGINT and SIGTERM into a stop request, for commands that must clean up before they exit. Further
// signals are ignored, because calls in flight have deadlines.
//
// Owns a thread that waits for the signals. REQUIRES: only one exists at a time, and it is created before
// CommandContext::Prepare() or any other thread starts, so that all threads inherit the signal mask.
class InterruptHandler {
 public:
  InterruptHandler();
  ~InterruptHandler();

  InterruptHandler(const InterruptHandler&) = delete;
  InterruptHandler& operator=(const InterruptHandler&) = delete;

  std::stop_token token() const { return source_.get_token(); }

  // Blocks until a signal arrives or `other` is stopped.
  void WaitOr(const std::stop_token& other) const;

 private:
  void Run();

  std::stop_source source_;
  std::atomic<bool> ending_ = false;
  std::thread thread_;  // Declared last, because it uses the other fields.
};

}  // namespace cairn::ctl
