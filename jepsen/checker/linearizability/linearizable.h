#pragma once

#include <chrono>
#include <cstddef>

#include "jepsen/checker/verdict.h"
#include "jepsen/history/key_history.h"
#include "jepsen/history/operation.h"

namespace cairn::jepsen {

struct CheckLimits {
  std::chrono::milliseconds time = std::chrono::minutes(10);
  std::size_t bytes = std::size_t{3} << 30;  // Of what a search remembers, beside the history.
};

// Whether the operations took effect one after the other, each at some time between its call and its answer,
// and were answered accordingly. Keys are independent, and checked one by one. Reorders the history.
Verdict CheckLinearizable(KeyHistory& history, const CheckLimits& limits);

// The same of a `register` history (registry.h).
Verdict CheckRegister(const History& history);

}  // namespace cairn::jepsen
