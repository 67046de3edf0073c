#pragma once

#include <cstdint>
#include <vector>

#include "raft/base/types.h"

namespace cairn::raft {

class Core;
struct ReplicaOptions;

// Milliseconds on this member's monotonic clock, supplied by the caller. The epoch is arbitrary.
using MonotonicTime = Strong<struct MonotonicTimeTag>;

// Computes the cluster time for a leader's new entries. It continues from the cluster time at the election,
// advances with the leader's monotonic clock, and never decreases. It is capped at a maximum gap past
// the last applied entry or the last call of Run(), and time lost to the cap is not made up. So time in which
// clients had no chance to renew their leases does not count.
class ClusterClock {
 public:
  // How long the clock runs while the log makes no progress.
  static constexpr std::uint64_t kMaxIdleMs = 6000;

  explicit ClusterClock(std::uint64_t max_gap_ms) : max_gap_ms_(max_gap_ms) {}

  // Call on election. `time` is that of the log's last entry.
  void StartLeading(ClusterTime time, MonotonicTime now);

  // Records the time of a locally applied entry.
  void Applied(ClusterTime time);

  // Call while clients can renew their leases. The cap moves on as if an entry had been applied.
  void Run(MonotonicTime now) { idle_ = TimeForProposal(now); }

  // The time for an entry proposed now.
  [[nodiscard]] ClusterTime TimeForProposal(MonotonicTime now);

 private:
  std::uint64_t max_gap_ms_;
  ClusterTime anchor_time_;  // Cluster time at anchor_now_; a lower bound of proposed times.
  MonotonicTime anchor_now_;
  ClusterTime applied_;
  ClusterTime idle_;  // At the last Run() of this term.
};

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
