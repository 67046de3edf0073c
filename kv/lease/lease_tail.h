#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <deque>
#include <span>
#include <utility>
#include <vector>

#include "kv/lease/lease_table.h"
#include "kv/model/command.h"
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

  [[nodiscard]] bool Names(LeaseId id) const { return events_.contains(id); }

  // Whether the table may be outdated: a grant or revocation of the lease is committed, or its expiry
  // appended.
  [[nodiscard]] bool IsChanging(LeaseId id, raft::Index commit) const;

  struct Renewed {
    GrantedLease lease;  // After all renewals.
    // The time that any later leader honours from `at` on, also if it lacks uncommitted or unlogged renewals.
    std::uint64_t honoured_ms = 0;
  };
  // `lease` is from the table. REQUIRES: !IsChanging().
  [[nodiscard]] Renewed Find(LeaseId id, GrantedLease lease, raft::Index commit, ClusterTime at) const;

  // Whether a renewal at `time` would move no deadline.
  [[nodiscard]] bool IsRenewedAt(LeaseId id, ClusterTime time) const;

 private:
  struct Event {
    raft::Index index;
    ClusterTime time;
    CommandKind kind;
  };

  void Read(const raft::Entry& entry);
  [[nodiscard]] std::span<const Event> EventsOf(LeaseId id) const;

  raft::Index read_;                                         // The last entry that was read.
  absl::flat_hash_map<LeaseId, std::vector<Event>> events_;  // In log order. None is empty.
  std::deque<std::pair<raft::Index, LeaseId>> order_;        // One for each event.
};

}  // namespace cairn::kv
