#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "jepsen/workload/workload.h"

namespace cairn::jepsen {

// Operations of one workload that succeeded in a run.
struct WorkDone {
  const WorkloadKind* kind = nullptr;
  std::int64_t ok = 0;
};

// Returns why the throughput was too low for a verdict, or an empty string. The total must reach the highest
// min_rate of the workloads, and each workload its own min_rate divided by their number. `wanted` replaces
// both rules with a total rate per second.
std::string CheckThroughput(const std::vector<WorkDone>& done, std::chrono::duration<double> time,
                            std::optional<double> wanted);

}  // namespace cairn::jepsen
