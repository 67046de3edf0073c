#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "raft/base/types.h"
#include "raft/core/core.h"
#include "tests/sim/sim_clock.h"

namespace cairn::sim {

// A member's action that can trigger a fault. Its disk writes and messages lag by a few milliseconds.
enum class TriggerPoint : std::uint8_t {
  kAny,
  kVotes,
  kLeads,
  kAppendsEntries,
  kCommits,
  kConfirmsReads,
  kChangesMembers,
  kSendsSnapshot,
  kInstallsSnapshot,
  kFlushes,
  kReleasesLog,
};
constexpr std::size_t kTriggerPointCount = 11;

// Runs callbacks when members reach a trigger point, so that faults hit narrow windows.
class FaultTriggers {
 public:
  using Callback = std::function<void(raft::NodeId member)>;

  explicit FaultTriggers(SimClock& clock) : clock_(clock) {}

  // Runs `then` once, `delay` after any member next reaches the point.
  void WaitFor(TriggerPoint point, SimClock::Micros delay, Callback then) {
    waiting_.push_back({.point = point, .delay = delay, .then = std::move(then)});
  }
  // Schedules an event that CancelAll() cancels.
  void After(SimClock::Micros delay, SimClock::Event event) {
    clock_.After(delay, [this, epoch = epoch_, event = std::move(event)]() mutable {
      if (epoch == epoch_) event();
    });
  }
  void CancelAll() {
    waiting_.clear();
    ++epoch_;
  }

  void OnOutput(raft::NodeId id, const raft::Core& core, const raft::Output& output);
  void Fire(raft::NodeId id, TriggerPoint point);

 private:
  struct Waiting {
    TriggerPoint point;
    SimClock::Micros delay;
    Callback then;
  };

  SimClock& clock_;
  std::vector<Waiting> waiting_;
  std::uint64_t epoch_ = 0;
};

}  // namespace cairn::sim
