#pragma once

#include <absl/status/status.h>

#include "kv/config/settings.h"

namespace cairn::kv::assembly {

// The phase Restoring. Fills the empty data directory from --restore-from, as a cluster of this member alone,
// which the other founders then join. Blocks; the process may be killed at any point. REQUIRES: the Joiner
// has decided to found the cluster.
absl::Status FoundFromBackup(const Settings& settings);

}  // namespace cairn::kv::assembly
