#pragma once

#include <chrono>
#include <cstddef>

#include "jepsen/cluster/cluster.h"

namespace cairn::jepsen {

// Whether leadership moved in time. It may be refused: `to` may not have caught up. Any thread.
bool TransferLeadership(Cluster& cluster, std::size_t from, std::size_t to,
                        std::chrono::milliseconds timeout);

inline bool Leads(const kv::client::pb::StatusResponse& status) {
  return status.leader() == status.header().member_id();
}

}  // namespace cairn::jepsen
