#pragma once

#include <absl/status/status.h>

#include "kv/config/settings.h"

namespace cairn::node {

// The flags for traces, slow requests and profiles.
absl::Status TakeTracing(const FlagValues& flags, Settings& settings);

}  // namespace cairn::node
