#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "jepsen/checker/transactions/dependency_graph.h"

namespace cairn::jepsen {

// A dependency cycle between transactions.
struct Cycle {
  // Consecutive edges, with helper vertices removed.
  std::vector<Dependency> edges;

  // The anomaly's name in Adya and Elle: G0, G1c, G-single or G2. The suffix "-realtime" marks a cycle with a
  // real-time edge, which violates only strict serializability.
  std::string_view Name() const;
};

// Returns a short cycle of the most severe kind: preferably without real-time edges, then with the fewest
// anti-dependencies. Returns nullopt, in linear time, exactly if the graph is acyclic. The search is bounded,
// so in large components the result may not be the shortest or most severe.
std::optional<Cycle> FindCycle(const DependencyGraph& graph);

}  // namespace cairn::jepsen
