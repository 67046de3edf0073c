#pragma once

#include <absl/status/status.h>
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

// Kills members under load, options.times times, and waits for them to serve again. They are killed all at
// once, or in turn; then the others must acknowledge a write before each restart. Main thread only.
absl::Status KillRepeatedly(const FaultSchedule::Parts& parts, const KillOptions& options, Rng& rng);

// Waits until enough further operations have succeeded for the next kill to put some at risk.
absl::Status WaitForLoad(const FaultSchedule::Parts& parts);

}  // namespace cairn::jepsen
