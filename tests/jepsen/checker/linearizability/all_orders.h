#pragma once

#include <vector>

#include "jepsen/history/key_history.h"

namespace cairn::jepsen::testing {

// The definition of linearizability, taken literally: tries every order of every choice of the operations
// that may have happened. For a handful of operations on one key; shares nothing with what it is there to
// judge.
bool AnyOrderFits(const std::vector<KeyOperation>& operations, TextId initial, Texts& texts);

}  // namespace cairn::jepsen::testing
