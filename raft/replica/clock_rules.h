#pragma once

#include <cstdint>
#include <vector>

#include "raft/core/core.h"
#include "raft/replica/cluster_clock.h"
#include "raft/replica/options.h"

namespace cairn::raft {

// Decides whether time counts against leases (ADR 8), and runs the clock while it does. Not thread-safe.
class ClockRules {
 public:
  // The gap of a replica's ClusterClock.
  static std::uint64_t MaxGapMs(const ReplicaOptions& options);

  // All arguments must outlive it.
  ClockRules(const ReplicaOptions& options, const Core& core, ClusterClock& clock)
      : options_(options), core_(core), clock_(clock) {}

  // An entry was applied, or appended to a log that was all applied.
  void Progressed(std::uint64_t tick) { progress_tick_ = tick; }
  // On a leader: a message has arrived.
  void Heard(NodeId peer);
  void NewLeader() { heard_.clear(); }

  struct Turn {
    MonotonicTime now;
    std::uint64_t tick = 0;
    bool takes_entries = false;
    bool is_all_applied = false;
  };
  // Call at the end of each turn of a leader.
  void Run(const Turn& turn);

 private:
  bool TakeQuorumContact();

  const ReplicaOptions& options_;
  const Core& core_;
  ClusterClock& clock_;
  std::uint64_t progress_tick_ = 0;
  std::uint64_t run_tick_ = 0;  // Of the last Run().
  std::vector<NodeId> heard_;   // Since a quorum was last found among them.
};

}  // namespace cairn::raft
