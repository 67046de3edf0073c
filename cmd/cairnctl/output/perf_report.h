#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace cairn::ctl {

// A workload of `check perf`.
struct PerfLoad {
  int writes_per_second = 0;
  int clients = 0;  // Concurrent writers.
};

// etcdctl's loads: s, m, l, xl, or small, medium, large, xLarge.
std::optional<PerfLoad> FindPerfLoad(std::string_view name);

// The measurements of one run.
struct PerfResult {
  std::vector<double> seconds = {};                 // The latency of each successful write.
  std::map<std::string, std::int64_t> errors = {};  // By message.
  double total_seconds = 0;
};

struct PerfVerdict {
  std::string text;  // etcdctl's lines, the last of them PASS or FAIL.
  bool passed = false;
};
PerfVerdict EvaluatePerf(const PerfLoad& load, const PerfResult& result);

}  // namespace cairn::ctl
