#pragma once

#include <vector>

#include "jepsen/history/operation.h"

namespace cairn::jepsen {

// Splits a mixed history into one history per workload. Any other history is returned unchanged.
std::vector<History> SplitByWorkload(History history);

}  // namespace cairn::jepsen
