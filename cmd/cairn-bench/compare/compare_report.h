#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "cmd/cairn-bench/compare/comparison.h"

namespace cairn::bench {

// Formats each target's results, the goals and the warnings for a terminal.
std::string CompareText(const Comparison& comparison);

// The same results as JSON, for the HTML report and --json.
nlohmann::ordered_json CompareData(const Comparison& comparison);

}  // namespace cairn::bench
