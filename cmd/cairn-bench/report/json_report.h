#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "cmd/cairn-bench/load/measure.h"

namespace cairn::bench {

// For programs. Times are in microseconds, as the names say.
nlohmann::ordered_json JsonReport(const Measurement& measurement);

// With its newline. What is not UTF-8 in a server's text is replaced.
std::string JsonLine(const nlohmann::ordered_json& json);

}  // namespace cairn::bench
