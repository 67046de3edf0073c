#pragma once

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

}  // namespace cairn::kv
