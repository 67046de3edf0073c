#pragma once

#include <cstdint>

#include "tests/sim/cluster.h"

namespace cairn::sim {

// A cluster with production's timing, for RunSlowly(). Some seeds have a long election timeout.
[[nodiscard]] ClusterOptions SlowRunOptions(std::uint64_t seed, std::uint64_t members);

// Requires progress without healing. Each member gets a lasting slow disk, applier or line, and a minority,
// usually with the leader, fails for good. The rest must elect a leader, commit, keep the leases of live
// holders and end those of dead ones, each within a small multiple of the slowest sync and round trip. A
// violation aborts. REQUIRES: `cluster` has not been started.
void RunSlowly(Cluster& cluster);

}  // namespace cairn::sim
