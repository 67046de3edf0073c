#pragma once

#include <absl/status/status.h>

#include <functional>
#include <string>

#include "kv/config/flags.h"
#include "kv/config/settings.h"

// cairnd ignores unknown and overridden settings, as etcd does, because its environment also holds other
// programs' variables. These checks fail if that would leave the store open, or empty. An error names the
// ignored setting, but never its value, which may be a password.
namespace cairn::kv {

// Fails if an ignored setting is, or nearly spells, a security setting that is not in force.
absl::Status CheckIgnoredSecurity(const FlagValues& flags);

// The same for the settings that would have led the member to its data or its cluster. REQUIRES: the member
// has no data, and may found a cluster.
absl::Status CheckIgnoredBeforeFounding(const FlagValues& flags, const Settings& settings,
                                        const std::function<bool(const std::string&)>& has_data);

}  // namespace cairn::kv
