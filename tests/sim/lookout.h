#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "raft/base/types.h"
#include "raft/core/core.h"
#include "tests/sim/sim_clock.h"

namespace cairn::sim {

// A member's action that can trigger a fault. Its disk writes and messages lag by a few milliseconds.
enum class Moment : std::uint8_t {
  kAny,
  kVotes,
  kLeads,
  kTakesEntries,
  kCommits,
  kConfirmsReads,
  kChangesMembers,
  kSendsSnapshot,
  kInstallsSnapshot,
  kFlushes,
  kReleasesLog,
};
constexpr std::size_t kMoments = 11;

// Runs callbacks when members reach a trigger point, so that faults hit narrow windows.
class Lookout {
 public:
  using Then = std::function<void(raft::NodeId member)>;

  explicit Lookout(SimClock& clock) : clock_(clock) {}

  // Runs `then` once, `delay` after any member next reaches the point.
  void WaitFor(Moment moment, SimClock::Micros delay, Then then) {
    waiting_.push_back({.moment = moment, .delay = delay, .then = std::move(then)});
  }
  // Schedules an event that CancelAll() cancels.
  void After(SimClock::Micros delay, SimClock::Event event) {
    clock_.After(delay, [this, storm = storm_, event = std::move(event)]() mutable {
      if (storm == storm_) event();
    });
  }
  void Forget() {
    waiting_.clear();
    ++storm_;
  }

  void OnOutput(raft::NodeId id, const raft::Core& core, const raft::Output& output);
  void Saw(raft::NodeId id, Moment moment);

 private:
  struct Waiting {
    Moment moment;
    SimClock::Micros delay;
    Then then;
  };

  SimClock& clock_;
  std::vector<Waiting> waiting_;
  std::uint64_t storm_ = 0;
};

}  // namespace cairn::sim
