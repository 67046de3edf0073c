#pragma once

#include <cstddef>

#include "jepsen/cluster/cluster.h"

namespace cairn::jepsen {

// Nothing passes between `node` and the others, either way, until the network is healed. Main thread only.
inline void CutOff(Cluster& cluster, std::size_t node) {
  for (std::size_t other = 0; other < cluster.size(); ++other) {
    if (other == node) continue;
    cluster.network().SetLink(node, other, {.cut = true});
    cluster.network().SetLink(other, node, {.cut = true});
  }
}

}  // namespace cairn::jepsen
