#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "jepsen/checker/transactions/dependency_graph.h"

namespace cairn::jepsen {

// A transaction that has to come before itself, and by way of whom.
struct Cycle {
  // Between transactions, without helpers: each begins where the one before ends, and the first where the
  // last one ends.
  std::vector<Dependency> links;

  // How the literature calls it (Adya; Elle): G0, G1c, G-single or G2, with "-realtime" where the clock is
  // needed to see it, so that the history is serializable but not strictly.
  std::string_view Name() const;
};

// A short cycle of the worst kind there is: those without the clock before those with it, and the fewer
// anti-dependencies the worse. Nothing exactly if there is none. Takes the time of reading the graph once if
// there is none. Where many transactions depend on one another in circles, not all are tried, and what is
// found may be less bad or longer than the worst.
std::optional<Cycle> FindCycle(const DependencyGraph& graph);

}  // namespace cairn::jepsen
