#pragma once

#include <chrono>

namespace cairn::raft {

// The monotonic clock behind a member's ticks and cluster time. Production uses the machine's clock; process
// tests inject jumps and drift (cmd/cairnd/test_clock.h). Thread-safe.
class NodeClock {
 public:
  using Time = std::chrono::steady_clock::time_point;

  virtual ~NodeClock() = default;
  virtual Time Now() const = 0;
  // Converts `time` to the machine's clock, assuming the current rate.
  virtual Time ToMachineTime(Time time) const = 0;
};

class MachineClock final : public NodeClock {
 public:
  Time Now() const override { return std::chrono::steady_clock::now(); }
  Time ToMachineTime(Time time) const override { return time; }
};

// Schedules the replica's ticks. After a stall (a paused process or a long turn), one tick replaces all
// missed ones: a member that could not receive messages must not time out its peers. Reads no clock; not
// thread-safe.
class TickSchedule {
 public:
  using Time = std::chrono::steady_clock::time_point;

  TickSchedule(Time now, std::chrono::milliseconds tick) : tick_(tick), next_(now + tick) {}

  // When the first tick that is not deferred is due.
  [[nodiscard]] Time next() const { return next_ + deferred_ * tick_; }

  // The next `ticks` need no wake-up of their own.
  void Defer(int ticks) { deferred_ = ticks; }
  [[nodiscard]] int deferred() const { return deferred_; }
  // Takes one deferred tick, if its time has passed. Take them all before TakeDue().
  [[nodiscard]] bool TakeDeferred(Time now) {
    if (deferred_ == 0 || now < next_) return false;
    --deferred_;
    next_ += tick_;
    return true;
  }

  // Returns whether a tick is due, and if so schedules the next one after `now`.
  [[nodiscard]] bool TakeDue(Time now) {
    if (deferred_ > 0 || now < next_) return false;
    next_ += tick_;
    if (next_ <= now) next_ = now + tick_;
    return true;
  }

 private:
  const std::chrono::milliseconds tick_;
  Time next_;
  int deferred_ = 0;
};

}  // namespace cairn::raft
