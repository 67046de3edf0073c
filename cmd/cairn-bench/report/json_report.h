#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "cmd/cairn-bench/load/measure.h"

namespace cairn::bench {

// The --json report of one load. Field names give the units.
nlohmann::ordered_json JsonReport(const Measurement& measurement);

// Serializes to one line with a trailing newline, replacing invalid UTF-8.
std::string JsonLine(const nlohmann::ordered_json& json);

}  // namespace cairn::bench
