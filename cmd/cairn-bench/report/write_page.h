#pragma once

#include <absl/status/status.h>

#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

namespace cairn::bench {

// Writes a self-contained HTML report. `text` is the fallback without JavaScript.
absl::Status WritePage(const std::string& path, const nlohmann::ordered_json& data, std::string_view text);

}  // namespace cairn::bench
