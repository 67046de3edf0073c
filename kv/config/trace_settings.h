#pragma once

#include "kv/config/flags.h"
#include "kv/config/settings.h"

namespace cairn::kv {

// Applies the flags for traces, slow requests and profiles.
void ApplyTracingFlags(const FlagValues& flags, Settings& settings);

}  // namespace cairn::kv
