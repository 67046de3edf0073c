#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "kv/lease/lease_state.h"
#include "kv/lease/lease_table.h"
#include "kv/model/stamp.h"
#include "raft/replica/group.h"

namespace cairn::kv {

// Expiry is proposed this long after the deadline. A response that is no older than this can carry the whole
// TTL, also between distant members. The rest of a second is for noticing the deadline.
inline constexpr std::chrono::milliseconds kLeaseGrace{700};

struct LeaseExpiryOptions {
  std::chrono::milliseconds election_timeout{300};
  // The maximum number of leases, and of sessions, per entry. Other requests run between entries.
  std::size_t leases_per_entry = 256;
  WallClock wall_clock = NoWallClock;  // For the times of revisions.
  // Claims the disk space for deleting a lease's keys, until the pointer is released. With nullopt the lease
  // has to wait. Called from any thread.
  using SpaceClaim = std::optional<std::shared_ptr<void>>;
  std::function<SpaceClaim(LeaseId)> claim_space = [](LeaseId /*id*/) { return nullptr; };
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

  // Call ten times a second, from one thread. At most one entry is in flight; if more leases
  // are due when it is applied, the next is proposed immediately.
  void Step(std::chrono::steady_clock::time_point now);

 private:
  class Proposer;  // Outlives this object while a proposal is in flight.

  std::shared_ptr<Proposer> proposer_;
};

// Chooses the leases of each expiry entry: normally by deadline. A large backlog expires in passes, each of
// which takes the earliest leases and orders them by ID, so that an entry's rows are adjacent in the store.
class ExpiryOrder {
 public:
  // The size of a pass, in entries. The maximum bounds how many later leases can overtake one.
  static constexpr std::size_t kMinPassEntries = 16;
  static constexpr std::size_t kMaxPassEntries = 128;

  explicit ExpiryOrder(std::size_t per_entry) : per_entry_(per_entry) {}

  // Returns leases that are due by `time`, and the same ones again until they are removed or renewed.
  std::vector<LeaseId> Next(const LeaseTable& leases, ClusterTime time);
  // Leaves a lease out until the next Resume(), so that it does not keep later ones from expiring.
  void Postpone(LeaseId id) { postponed_.insert(id); }
  void Resume() { postponed_.clear(); }

 private:
  std::vector<LeaseId> NextInPass(const LeaseTable& leases, ClusterTime time);

  const std::size_t per_entry_;
  std::vector<LeaseId> pass_;  // Descending.
  std::set<LeaseId> postponed_;
};

}  // namespace cairn::kv
