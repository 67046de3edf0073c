#pragma once

#include <absl/status/statusor.h>

#include <string>
#include <vector>

#include "jepsen/run/fault_schedule.h"
#include "jepsen/run/options.h"

namespace cairn::jepsen {

// Fails the leader options.times times under load, with a full recovery in between. Returns the milliseconds
// from each fault to the first acknowledgement of a write invoked after it. Main thread only.
absl::StatusOr<std::vector<double>> MeasureFailover(const FaultSchedule::Parts& parts,
                                                    const FailoverOptions& options);

// Returns "median 120 ms, p90 180 ms, max 210 ms (30 times)", or an error if a limit is exceeded.
absl::StatusOr<std::string> CheckFailover(std::vector<double> times, const FailoverOptions& options);

}  // namespace cairn::jepsen
