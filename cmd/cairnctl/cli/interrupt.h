#pragma once

#include <atomic>
#include <stop_token>
#include <thread>

namespace cairn::ctl {

// Turns SIGINT and SIGTERM into a request to stop, for commands that have something to give back before they
// end. Any later one is ignored: what is under way has deadlines.
//
// Has one thread, which waits for the signals; the destructor joins it. REQUIRES: it is made before any other
// thread, for those inherit that the signals are not theirs; so before Session::Prepare(). One at a time.
class Interrupt {
 public:
  Interrupt();
  ~Interrupt();

  Interrupt(const Interrupt&) = delete;
  Interrupt& operator=(const Interrupt&) = delete;

  std::stop_token token() const { return source_.get_token(); }

  // Waits for a signal or until `other` is asked to stop.
  void WaitOr(const std::stop_token& other) const;

 private:
  void Run();

  std::stop_source source_;
  std::atomic<bool> ending_ = false;
  std::thread thread_;  // The last member: it uses all others.
};

}  // namespace cairn::ctl
