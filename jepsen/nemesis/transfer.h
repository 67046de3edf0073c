#pragma once

#include <chrono>
#include <cstddef>
#include <optional>

#include "jepsen/cluster/cluster.h"

namespace cairn::jepsen {

// Requests a leadership transfer, and returns whether it succeeded in time. It may be rejected if `to` lags.
// Thread-safe.
bool TransferLeadership(TortureCluster& cluster, std::size_t from, std::size_t to,
                        std::chrono::milliseconds timeout);

// The first member that reports itself as the leader. `skipped` is not asked.
std::optional<std::size_t> LeaderOtherThan(TortureCluster& cluster, std::optional<std::size_t> skipped);

inline bool IsLeader(const kv::client::pb::StatusResponse& status) {
  return status.leader() == status.header().member_id();
}

}  // namespace cairn::jepsen
