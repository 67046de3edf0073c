#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "kv/lease/lease_table.h"
#include "kv/model/revision.h"
#include "raft/core/entry.h"

namespace cairn::kv {

// What the entries that a leader has not yet applied do to leases. With the LeaseTable, it tells how much
// time a lease is certain to have left, however far the disks and the applier lag. Not thread-safe.
class LeaseTail {
 public:
  // Reads the entries that are new, and forgets those up to `applied`. REQUIRES: the log has only grown since
  // the last call.
  void Update(raft::Index applied, std::span<const raft::Entry> unapplied);

  // Whether a grant or revocation of the lease is committed, so that the table may be outdated.
  [[nodiscard]] bool IsChanging(LeaseId id, raft::Index commit) const;

  // The milliseconds from cluster time `at` in which no leader reaches the deadline of `lease`, which is from
  // the table. REQUIRES: !IsChanging().
  [[nodiscard]] std::uint64_t CertainMs(LeaseId id, const GrantedLease& lease, raft::Index commit,
                                        ClusterTime at) const;

  // Whether a renewal at `time` would move no deadline.
  [[nodiscard]] bool IsRenewedAt(LeaseId id, ClusterTime time) const;

 private:
  struct Event {
    raft::Index index;
    ClusterTime time;
    bool renews = false;  // Otherwise it may grant or revoke the lease.
  };

  void Read(const raft::Entry& entry);
  void Add(LeaseId id, const Event& event);
  [[nodiscard]] std::span<const Event> EventsOf(LeaseId id) const;

  raft::Index read_;                                         // The last entry that was read.
  absl::flat_hash_map<LeaseId, std::vector<Event>> events_;  // In log order. None is empty.
  std::deque<std::pair<raft::Index, LeaseId>> order_;        // One for each event.
};

}  // namespace cairn::kv
