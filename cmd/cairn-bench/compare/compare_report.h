#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "cmd/cairn-bench/compare/comparison.h"

namespace cairn::bench {

// The results as JSON, for the HTML report and --json.
nlohmann::ordered_json CompareData(const BenchComparison& comparison);

// Formats the figures and warnings of CompareData() for a terminal.
std::string CompareText(const nlohmann::ordered_json& data);

// Returns one sentence per reason to distrust the results: a noisy machine, variance between rounds, or a
// load that did not run as configured.
std::vector<std::string> ComparisonWarnings(const BenchComparison& comparison);

}  // namespace cairn::bench
