#pragma once

#include <nlohmann/json.hpp>
#include <string>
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

}  // namespace cairn::bench
