#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <vector>

#include "jepsen/checker/analysis.h"
#include "jepsen/checker/linearizability/budget.h"
#include "jepsen/checker/linearizability/register_events.h"
#include "jepsen/history/key_history.h"

namespace cairn::jepsen {

struct RegisterResult {
  Validity validity = Validity::kValid;
  // The index of the call at whose completion no state was left. With kUndecided, states had been discarded.
  std::optional<std::size_t> stuck = {};
};

// Checks the calls for linearizability on a register that starts with any value of `initial`.
//
// Uses just-in-time linearization (Lowe, "Testing for linearizability", 2017): it keeps all possible states
// and advances from completion to completion. docs/internals/torture.md lists the reductions.
//
// Beyond `max_states`, the least promising states are discarded. Finding an order still proves validity, but
// finding none is then kUndecided.
RegisterResult SearchRegister(const std::vector<RegisterCall>& calls, const std::vector<TextId>& initial,
                              std::size_t max_states, Budget& budget);

// Repeats SearchRegister() with a growing state limit until it decides or exhausts the budget.
RegisterResult DecideRegister(const std::vector<RegisterCall>& calls, const std::vector<TextId>& initial,
                              Budget& budget);

}  // namespace cairn::jepsen
