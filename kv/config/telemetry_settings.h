#pragma once

#include <absl/status/status.h>

#include "kv/config/flags.h"
#include "kv/config/settings.h"

namespace cairn::kv {

// Fills in `settings.log` from the logging flags.
absl::Status ApplyLogFlags(const FlagValues& flags, Settings& settings);

// Applies the flags for traces, slow requests and profiles.
absl::Status ApplyTracingFlags(const FlagValues& flags, Settings& settings);

}  // namespace cairn::kv
