#pragma once

#include <cstdint>

#include "raft/base/types.h"

namespace cairn::raft {

// Milliseconds on this member's monotonic clock, supplied by the caller. The epoch is arbitrary.
using MonotonicTime = Strong<struct MonotonicTimeTag>;

// Computes the cluster time for a leader's new entries. It continues from the cluster time at the election,
// advances with the leader's monotonic clock, never decreases, and is capped at one election timeout past the
// last applied entry. Time lost to the cap is not made up. So a paused process, stalled disks or a slow apply
// do not expire leases that clients had no chance to renew.
class ClusterClock {
 public:
  explicit ClusterClock(std::uint64_t election_timeout_ms) : election_timeout_ms_(election_timeout_ms) {}

  // Call on election. `time` is the greatest that this member has seen (CoreStatus::time).
  void StartLeading(ClusterTime time, MonotonicTime now);

  // Records the time of a locally applied entry.
  void Applied(ClusterTime time);

  // The time for an entry proposed now.
  [[nodiscard]] ClusterTime TimeForProposal(MonotonicTime now);

 private:
  const std::uint64_t election_timeout_ms_;
  ClusterTime anchor_time_;  // Cluster time at anchor_now_; a lower bound of proposed times.
  MonotonicTime anchor_now_;
  ClusterTime applied_;
};

}  // namespace cairn::raft
