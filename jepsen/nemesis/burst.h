#pragma once

#include <cstddef>
#include <string>

#include "jepsen/cluster/cluster.h"
#include "raft/base/rng.h"

namespace cairn::jepsen {

// Puts `bytes` at once, as 1 to 16 values, since the small values of the workloads fill no link. Waits a few
// seconds for the responses and describes the result. A put may fail, as other faults can be active.
std::string WriteBurst(TortureCluster& cluster, std::size_t bytes, Rng& rng);

}  // namespace cairn::jepsen
