#pragma once

#include <absl/status/status.h>

#include <cstddef>

#include "jepsen/cluster/cluster.h"

// An etcd in which one member has a wrong value for a key that no workload uses. Its revisions stay right, so
// the workloads can use that member too.
namespace cairn::jepsen {

inline constexpr std::size_t kDivergedMember = 0;

// Also makes that member the leader. REQUIRES: all members serve.
absl::Status DivergeEtcd(TortureCluster& etcd);
// Fails unless every member has the value of etcd's majority.
absl::Status CheckMajorityValue(TortureCluster& cairn);

}  // namespace cairn::jepsen
