#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace cairn::ctl {

// What `check perf` asks of a cluster.
struct PerfLoad {
  int writes_per_second = 0;
  int clients = 0;  // That write at the same time.
};

// etcdctl's loads: s, m, l, xl, or small, medium, large, xLarge.
std::optional<PerfLoad> FindPerfLoad(std::string_view name);

// What came of it.
struct PerfResult {
  std::vector<double> seconds = {};                 // How long each write took that succeeded.
  std::map<std::string, std::int64_t> errors = {};  // By message.
  double total_seconds = 0;
};

struct PerfVerdict {
  std::string text;  // etcdctl's lines, the last of them PASS or FAIL.
  bool passed = false;
};
PerfVerdict JudgePerf(const PerfLoad& load, const PerfResult& result);

}  // namespace cairn::ctl
