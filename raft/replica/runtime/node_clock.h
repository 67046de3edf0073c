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

}  // namespace cairn::raft
