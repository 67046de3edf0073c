#pragma once

#include <chrono>

namespace cairn::raft {

// Schedules the replica's ticks. After a stall (a paused process or a long turn), one tick replaces all
// missed ones: a member that could not receive messages must not time out its peers. Reads no clock; not
// thread-safe.
class TickSchedule {
 public:
  using Time = std::chrono::steady_clock::time_point;

  TickSchedule(Time now, std::chrono::milliseconds tick) : tick_(tick), next_(now + tick) {}

  [[nodiscard]] Time next() const { return next_; }

  // Returns whether a tick is due, and if so schedules the next one after `now`.
  [[nodiscard]] bool TakeDue(Time now) {
    if (now < next_) return false;
    next_ += tick_;
    if (next_ <= now) next_ = now + tick_;
    return true;
  }

 private:
  const std::chrono::milliseconds tick_;
  Time next_;
};

}  // namespace cairn::raft
