#pragma once

#include <cstddef>
#include <vector>

#include "jepsen/nemesis/nemesis.h"

namespace cairn::jepsen {

// Simulates a power loss: kills the members and reverts random sectors that they had not synced.
absl::StatusOr<FaultRecord> CutPower(TortureCluster& cluster, const std::vector<std::size_t>& nodes,
                                     Rng& rng);

}  // namespace cairn::jepsen
