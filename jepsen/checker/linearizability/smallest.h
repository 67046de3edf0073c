#pragma once

#include <cstdint>
#include <vector>

#include "jepsen/checker/linearizability/budget.h"
#include "jepsen/checker/linearizability/register_calls.h"

namespace cairn::jepsen {

// The smallest part found of the calls that has no order by itself, whatever was done before and besides: the
// places of the calls in it, in the order of their starts.
//
// It is found by forgetting: first all that was over some time before the end that no order got past, then
// single calls. What an earlier call did is then any value, and what a forgotten write did may have happened
// or not, so whatever is impossible in the part is impossible in the whole. REQUIRES: SearchRegister() found
// them illegal, and stuck at the end of the call `stuck`.
std::vector<std::size_t> SmallestIllegal(const std::vector<RegisterCall>& calls,
                                         const std::vector<TextId>& initial, std::size_t stuck,
                                         Budget budget);

// Whether the calls shortly before the end of `stuck` have no order by themselves. Looks at a few dozen of
// them.
bool IsIllegalBefore(const std::vector<RegisterCall>& calls, std::size_t stuck, Budget budget);

}  // namespace cairn::jepsen
