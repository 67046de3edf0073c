#pragma once

#include <absl/status/statusor.h>

#include <string>
#include <vector>

#include "jepsen/run/options.h"
#include "jepsen/run/storm.h"

namespace cairn::jepsen {

// Strikes the leader options.times times, under load, and each time waits until all is well again. The result
// is, for each, the time from the blow to the first acknowledgement of a write that began after it, in
// milliseconds. Main thread only.
absl::StatusOr<std::vector<double>> MeasureFailover(const Storm::Parts& parts,
                                                    const FailoverOptions& options);

// "median 120 ms, p90 180 ms, max 210 ms (30 times)"; an error if the options allow less.
absl::StatusOr<std::string> JudgeFailover(std::vector<double> times, const FailoverOptions& options);

}  // namespace cairn::jepsen
