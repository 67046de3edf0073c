#pragma once

#include <chrono>
#include <cstddef>

#include "jepsen/checker/analysis.h"
#include "jepsen/history/key_history.h"
#include "jepsen/history/operation.h"

namespace cairn::jepsen {

struct CheckLimits {
  std::chrono::milliseconds time = std::chrono::minutes(10);
  std::size_t bytes = std::size_t{3} << 30;  // Search memory, excluding the history.
};

// Checks linearizability: each operation must appear to take effect atomically between its invocation and its
// completion. Keys are checked independently. Reorders the history.
HistoryVerdict CheckLinearizable(KeyHistory& history, const CheckLimits& limits);

// The Checker of the `register` workload (history_checkers.h).
HistoryVerdict CheckRegister(const History& history);

}  // namespace cairn::jepsen
