#pragma once

#include <absl/status/status.h>

#include "kv/config/flags.h"
#include "kv/config/settings.h"

namespace cairn::kv {

// Applies the flags of the log and of the audit log.
absl::Status ApplyLogFlags(const FlagValues& flags, Settings& settings);

// Applies the flags for traces, slow requests and profiles.
absl::Status ApplyTracingFlags(const FlagValues& flags, Settings& settings);

}  // namespace cairn::kv
