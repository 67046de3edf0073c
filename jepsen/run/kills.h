#pragma once

#include <absl/status/status.h>

#include "jepsen/run/fault_schedule.h"
#include "jepsen/run/options.h"

namespace cairn::jepsen {

// Kills members under load, options.times times, and waits for them to serve again. They are killed all at
// once, or in turn; then the others must acknowledge a write before each restart. Main thread only.
absl::Status KillRepeatedly(const FaultSchedule::Parts& parts, const KillOptions& options, Rng& rng);

// Waits until enough further operations have succeeded for the next kill to put some at risk.
absl::Status WaitForLoad(const FaultSchedule::Parts& parts);

}  // namespace cairn::jepsen
