#pragma once

#include <string>
#include <vector>

#include "cmd/cairn-bench/compare/comparison.h"

namespace cairn::bench {

// Returns one sentence per reason to distrust the results: a noisy machine, variance between rounds, or a
// load that did not run as configured.
std::vector<std::string> ComparisonWarnings(const BenchComparison& comparison);

}  // namespace cairn::bench
