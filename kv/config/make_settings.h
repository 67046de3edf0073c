#pragma once

#include <functional>

#include "kv/config/flags.h"
#include "kv/config/settings.h"

namespace cairn::kv {

// Applies defaults and validates the flags together. Errors are InvalidArgument and name the flag. Bootstrap
// flags are ignored if `has_data` returns true for the data directory.
absl::StatusOr<Settings> MakeSettings(const FlagValues& flags,
                                      const std::function<bool(const std::string&)>& has_data = nullptr);

// Fails if a member without data must not found a cluster with these settings.
absl::Status CheckMayFoundCluster(const Settings& settings);

}  // namespace cairn::kv
