#pragma once

#include <absl/status/status.h>

#include "kv/node/resources/resources.h"

namespace cairn::kv::assembly {

// Fills the empty data directory from --restore-from, as a cluster of this member alone, which the other
// founders then join. Serves probes meanwhile. Blocks; the process may be killed at any point.
// REQUIRES: the Joiner has decided to found the cluster.
absl::Status FoundFromBackup(const Settings& settings, const node::Resources& resources);

}  // namespace cairn::kv::assembly
