#pragma once

#include <absl/status/status.h>

#include <cstdint>

#include "kv/config/settings.h"

// Predict whether a start would fail, for the steps that cannot be undone. They change no file, and may block
// on DNS lookups. Each returns the first error.
namespace cairn::kv::assembly {

// The files that the settings name, apart from pipes, which can be read only once.
absl::Status CheckNamedFiles(const Settings& settings);

enum class PortUse : std::uint8_t {
  kFree,
  kHeldByEtcd,  // Free ports are bound in their place.
};
// Binds all listeners together, and closes them.
absl::Status CheckListeners(const Settings& settings, PortUse ports);

// Both of the above, and what a conversion needs of the settings and of etcd's directories.
absl::Status CheckBeforeSwap(const Settings& settings, PortUse ports);

}  // namespace cairn::kv::assembly
