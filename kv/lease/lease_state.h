#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

#include "kv/lease/lease_table.h"
#include "kv/lease/session_table.h"

namespace cairn::kv {

// A member's leases and sessions, and the cluster time of its last applied entry.
struct LeaseState {
  std::shared_ptr<const LeaseTable> leases;  // Both tables are live, not copies.
  std::shared_ptr<const SessionTable> sessions;
  ClusterTime time;
  bool expiry_suspended = false;  // True while the CORRUPT alarm is raised or etcd is followed.
};

// Counters of lease operations applied since the process started. The applier writes; any thread may read.
struct LeaseCounts {
  std::atomic<std::uint64_t> granted{0};
  std::atomic<std::uint64_t> revoked{0};  // Includes expired leases, as in etcd.
  // Only the member that proposed the entry counts these two, so that their sums over a cluster equal etcd's.
  std::atomic<std::uint64_t> renewed{0};
  std::atomic<std::uint64_t> expired{0};
};

}  // namespace cairn::kv
