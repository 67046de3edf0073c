#pragma once

#include <string>
#include <vector>

#include "cmd/cairn-bench/load/measure.h"

namespace cairn::bench {

// Returns one warning, with a remedy, for each condition that makes the results misleading.
std::vector<std::string> WarningsOf(const Measurement& measurement);

}  // namespace cairn::bench
