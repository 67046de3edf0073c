#pragma once

#include <absl/status/status.h>

#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

#include "cmd/cairn-bench/load/measure.h"

namespace cairn::bench {

// The page's data for a measurement.
nlohmann::ordered_json PageData(const Measurement& measurement);

// Writes a self-contained HTML report. `text` is the fallback without JavaScript.
absl::Status WritePage(const std::string& path, const nlohmann::ordered_json& data, std::string_view text);

}  // namespace cairn::bench
