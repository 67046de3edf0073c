#pragma once

#include <cstdint>

namespace cairn::kv {

// Determines the command kinds and formats that a cluster may use (docs/internals/membership.md).
using ClusterVersion = std::uint32_t;

// Every cluster runs at the newest. A log begins at the first, and its entries are applied by the rules of
// the version that was in force then.
inline constexpr ClusterVersion kFirstClusterVersion = 1;
inline constexpr ClusterVersion kClusterVersionWithAuth = 2;
inline constexpr ClusterVersion kClusterVersionWithFollow = 3;
inline constexpr ClusterVersion kClusterVersionWithSize = 4;
inline constexpr ClusterVersion kClusterVersionWithQuotas = 5;
inline constexpr ClusterVersion kClusterVersionWithSizes = 6;  // History expires by whole tables.
inline constexpr ClusterVersion kSupportedClusterVersion = 6;

}  // namespace cairn::kv
