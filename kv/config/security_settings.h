#pragma once

#include <absl/status/status.h>

#include "kv/config/flags.h"
#include "kv/config/settings.h"

namespace cairn::kv {

// Fills in `settings.auth` from the authentication flags.
absl::Status ApplyAuthFlags(const FlagValues& flags, Settings& settings);

// Fills in both TLS policies. Returns InvalidArgument for a security flag that cannot be enforced.
// REQUIRES: `settings` has its data directory and all URLs.
absl::Status ApplyTlsFlags(const FlagValues& flags, Settings& settings);

}  // namespace cairn::kv
