#pragma once

#include <absl/status/status.h>

#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "cmd/cairn-bench/load/measure.h"

namespace cairn::bench {

// A measurement labelled with its target: "cairn", "etcd".
struct NamedRun {
  std::string name;
  const Measurement* measurement = nullptr;  // Not null; outlives this.
};

// The data that page.js shows for one load across targets.
nlohmann::ordered_json LoadData(const std::string& name, const std::vector<NamedRun>& runs);

// The page's data for one measurement alone.
nlohmann::ordered_json PageData(const Measurement& measurement);

// Writes a self-contained HTML report. `text` is the fallback without JavaScript.
absl::Status WritePage(const std::string& path, const nlohmann::ordered_json& data, std::string_view text);

}  // namespace cairn::bench
