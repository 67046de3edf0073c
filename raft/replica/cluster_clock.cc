#include "raft/replica/cluster_clock.h"

#include <algorithm>

#include "raft/base/probe.h"

namespace cairn::raft {

void ClusterClock::StartLeading(ClusterTime time, MonotonicTime now) {
  anchor_time_ = std::max(time, applied_);
  anchor_now_ = now;
  idle_ = {};
}

void ClusterClock::Applied(ClusterTime time) { applied_ = std::max(applied_, time); }

// Cluster time follows the leader's monotonic clock, but advances at most the maximum gap beyond the last
// applied entry or the last Run(). A longer gap means that the leader was paused or had no quorum.
ClusterTime ClusterClock::TimeForProposal(MonotonicTime now) {
  const std::uint64_t elapsed = now > anchor_now_ ? now.value() - anchor_now_.value() : 0;
  const ClusterTime limit{std::max(applied_, idle_).value() + max_gap_ms_};
  const ClusterTime wanted{anchor_time_.value() + elapsed};
  if (wanted > limit) CAIRN_PROBE("replica_cluster_time_capped");
  // Moving the anchor discards the capped time. An anchor above the limit stays: time never decreases.
  anchor_time_ = std::max(anchor_time_, std::min(wanted, limit));
  anchor_now_ = std::max(anchor_now_, now);
  return anchor_time_;
}

}  // namespace cairn::raft
