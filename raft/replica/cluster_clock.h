#pragma once

#include <cstdint>

#include "raft/base/types.h"

namespace cairn::raft {

// Milliseconds on this member's monotonic clock, supplied by the caller. The epoch is arbitrary.
using MonotonicTime = Strong<struct MonotonicTimeTag>;

// Computes the cluster time for a leader's new entries. It continues from the cluster time at the election,
// advances with the leader's monotonic clock, and never decreases. It is capped at a maximum gap past
// the last applied entry or the last call of Run(), and time lost to the cap is not made up.
class ClusterClock {
 public:
  explicit ClusterClock(std::uint64_t max_gap_ms) : max_gap_ms_(max_gap_ms) {}

  // Call on election. `time` is that of the log's last entry.
  void StartLeading(ClusterTime time, MonotonicTime now);

  // Records the time of a locally applied entry.
  void Applied(ClusterTime time);

  // Call while time should pass without entries. The cap moves on as if an entry had been applied.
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

}  // namespace cairn::raft
