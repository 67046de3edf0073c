#pragma once

#include <cstddef>

#include "jepsen/cluster/cluster.h"

namespace cairn::jepsen {

// Helpers that partition a cluster until its network is healed. Main thread only. Cut() is one-way.
inline void Cut(TortureCluster& cluster, std::size_t from, std::size_t to) {
  cluster.network().SetLink(from, to, {.cut = true});
}

inline void CutBothWays(TortureCluster& cluster, std::size_t a, std::size_t b) {
  Cut(cluster, a, b);
  Cut(cluster, b, a);
}

// Both ways, between `node` and all others.
inline void SetLinksOf(TortureCluster& cluster, std::size_t node, const LinkRules& rules) {
  for (std::size_t other = 0; other < cluster.size(); ++other) {
    if (other == node) continue;
    cluster.network().SetLink(node, other, rules);
    cluster.network().SetLink(other, node, rules);
  }
}

inline void Isolate(TortureCluster& cluster, std::size_t node) { SetLinksOf(cluster, node, {.cut = true}); }

// Isolates `node` so that its messages arrive late, instead of being lost.
inline void StallLinksOf(TortureCluster& cluster, std::size_t node) {
  SetLinksOf(cluster, node, {.stalled = true});
}

}  // namespace cairn::jepsen
