#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "cmd/cairn-bench/compare/comparison.h"

namespace cairn::bench {

// Formats each target's results, the goals and the warnings for a terminal.
std::string CompareText(const BenchComparison& comparison);

// The same results as JSON, for the HTML report and --json.
nlohmann::ordered_json CompareData(const BenchComparison& comparison);

// Returns one sentence per reason to distrust the results: a noisy machine, variance between rounds, or a
// load that did not run as configured.
std::vector<std::string> ComparisonWarnings(const BenchComparison& comparison);

}  // namespace cairn::bench
