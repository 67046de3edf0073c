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
  // How far Idle() can move the time past the last applied entry.
  static constexpr std::uint64_t kMaxIdleMs = 6000;

  explicit ClusterClock(std::uint64_t election_timeout_ms) : election_timeout_ms_(election_timeout_ms) {}

  // Call on election. `time` is that of the log's last entry.
  void StartLeading(ClusterTime time, MonotonicTime now);

  // Records the time of a locally applied entry.
  void Applied(ClusterTime time);

  // Call while a leader has applied its whole log. No renewal is then delayed, so the cap moves on as if an
  // entry had been applied.
  void Idle(MonotonicTime now);
  // The time for an entry proposed now.
  [[nodiscard]] ClusterTime TimeForProposal(MonotonicTime now);

 private:
  const std::uint64_t election_timeout_ms_;
  ClusterTime anchor_time_;  // Cluster time at anchor_now_; a lower bound of proposed times.
  MonotonicTime anchor_now_;
  ClusterTime applied_;
  ClusterTime idle_;  // At the last Idle() of this term.
};

}  // namespace cairn::raft
