#pragma once

#include <cstdint>

namespace cairn::kv {

// Determines the command kinds and formats that a cluster may use (docs/adr/0022-cluster-version.md).
using ClusterVersion = std::uint32_t;

inline constexpr ClusterVersion kFirstClusterVersion = 1;  // Assumed if a member announces none.
inline constexpr ClusterVersion kClusterVersionWithAuth = 2;
inline constexpr ClusterVersion kClusterVersionWithFollow = 3;  // Only for a cluster that follows etcd.
inline constexpr ClusterVersion kClusterVersionWithSize = 4;    // Only for a self-managed cluster.
inline constexpr ClusterVersion kClusterVersionWithQuotas = 5;  // Only once a prefix has had a quota.
inline constexpr ClusterVersion kClusterVersionWithSizes = 6;   // History expires by whole tables.
inline constexpr ClusterVersion kSupportedClusterVersion = 6;

}  // namespace cairn::kv
