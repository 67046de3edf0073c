#pragma once

#include <cstdint>
#include <vector>

#include "jepsen/checker/linearizability/budget.h"
#include "jepsen/checker/linearizability/register_search.h"

namespace cairn::jepsen {

// Shrinks an invalid history to a witness. Returns the indexes of its calls, in invocation order.
//
// Drops a prefix, then single calls. After a dropped prefix the register may hold any value, and a dropped
// write becomes optional, so an invalid witness implies an invalid history. REQUIRES: SearchRegister()
// returned kInvalid at the call `stuck`.
std::vector<std::size_t> ShrinkRegisterWitness(const std::vector<RegisterCall>& calls,
                                               const std::vector<TextId>& initial, std::size_t stuck,
                                               Budget budget);

// Whether the last few dozen calls before the completion of `stuck` are invalid on their own.
bool IsInvalidBefore(const std::vector<RegisterCall>& calls, std::size_t stuck, Budget budget);

}  // namespace cairn::jepsen
