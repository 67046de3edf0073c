#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>

#include "kv/lease/lease_state.h"
#include "kv/model/stamp.h"
#include "raft/replica/group.h"

namespace cairn::kv {

struct LeaseExpiryOptions {
  // Also the grace period: expiry is proposed this long after the deadline, so that a renewal in flight
  // during a leader change still succeeds.
  std::chrono::milliseconds election_timeout{300};
  // The maximum number of leases, and of sessions, per entry. Other requests run between entries.
  std::size_t leases_per_entry = 256;
  WallClock wall_clock = NoWallClock;  // For the times of revisions.
  // Whether cluster time passes without entries (Replica::AllowIdleTime), so that few of them suffice.
  std::function<bool()> has_idle_time = [] { return false; };
};

// Proposes the expiry of leases and sessions whose deadline has passed; ApplyLeaseExpire() removes them. In
// an idle cluster it also proposes entries that only advance cluster time. Does nothing on a follower, or
// without leases and sessions.
//
// Deadlines are checked again at apply time, so a stale proposal cannot expire a renewed lease.
class LeaseExpiry {
 public:
  // `group` outlives it. `state` is called from any thread and must not block.
  LeaseExpiry(raft::Group& group, std::function<LeaseState()> state, const LeaseExpiryOptions& options);
  ~LeaseExpiry();
  LeaseExpiry(const LeaseExpiry&) = delete;
  LeaseExpiry& operator=(const LeaseExpiry&) = delete;

  // Call several times per election timeout, from one thread. At most one entry is in flight; if more leases
  // are due when it is applied, the next is proposed immediately.
  void Step(std::chrono::steady_clock::time_point now);

 private:
  class Proposer;  // Outlives this object while a proposal is in flight.

  std::shared_ptr<Proposer> proposer_;
};

}  // namespace cairn::kv
