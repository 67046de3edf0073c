#pragma once

#include <vector>

#include "jepsen/history/key_history.h"

namespace cairn::jepsen::testing {

// Brute-force linearizability check: tries every order of every subset of the operations that may have taken
// effect. For a handful of operations on one key. Shares no code with the checker under test.
bool AnyOrderFits(const std::vector<KeyOperation>& operations, TextId initial, TextPool& texts);

}  // namespace cairn::jepsen::testing
