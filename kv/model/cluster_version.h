#pragma once

#include <cstdint>

namespace cairn::kv {

// Says which command kinds and stored formats a cluster may use (docs/adr/0022-cluster-version.md).
using ClusterVersion = std::uint32_t;

inline constexpr ClusterVersion kFirstClusterVersion = 1;  // Also of a member that announces none.
inline constexpr ClusterVersion kClusterVersionWithAuth = 2;
inline constexpr ClusterVersion kSupportedClusterVersion = 2;

}  // namespace cairn::kv
