#pragma once

#include <absl/status/status.h>

#include "kv/config/flags.h"
#include "kv/config/settings.h"

namespace cairn::kv {

// --found-before, --grow-to and the --restore flags. REQUIRES: the membership and follow flags are applied.
absl::Status ApplyFoundingFlags(const FlagValues& flags, Settings& settings);

}  // namespace cairn::kv
