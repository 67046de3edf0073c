#pragma once

#include <functional>

#include "kv/config/flags.h"
#include "kv/config/settings.h"

namespace cairn::node {

// Fills in the defaults and checks that all of it fits together. InvalidArgument with a sentence that names
// the flag. If `has_data` says so of the data directory, the flags for a first start are ignored.
absl::StatusOr<Settings> MakeSettings(const FlagValues& flags,
                                      const std::function<bool(const std::string&)>& has_data = nullptr);

}  // namespace cairn::node
