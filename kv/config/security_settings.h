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

// Sets `forbids_open_store` and `open_follower_url`. REQUIRES: the other settings are complete.
void FindOpenAccess(const FlagValues& flags, Settings& settings);
// Fails if `forbids_open_store` is set: a new cluster would never serve.
absl::Status CheckOpenStoreAllowed(const Settings& settings);

}  // namespace cairn::kv
