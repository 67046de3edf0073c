#pragma once

#include <chrono>

namespace cairn::raft {

// The monotonic clock of one node: what it ticks by, and what it keeps cluster time with. In production it is
// the machine's; a test of real processes lets one node's jump and drift (cmd/cairnd/test_clock.h).
// Thread-safe.
class NodeClock {
 public:
  using Time = std::chrono::steady_clock::time_point;

  virtual ~NodeClock() = default;
  virtual Time Now() const = 0;
  // What the machine's clock will show when this one shows `time`, at the pace it has now.
  virtual Time OnMachine(Time time) const = 0;
};

class MachineClock final : public NodeClock {
 public:
  Time Now() const override { return std::chrono::steady_clock::now(); }
  Time OnMachine(Time time) const override { return time; }
};

}  // namespace cairn::raft
