#pragma once

#include <absl/status/status.h>

#include <string>

#include "jepsen/cluster/cluster.h"

namespace cairn::jepsen {

// Workload-independent checks of the cluster, after all faults are healed.

// Checks that HashKV at the current revision is equal on all members. Waits for lagging ones.
absl::Status CheckEqualHashes(TortureCluster& cluster);

// Checks that cairn's members have the same state digest, which also covers leases and users.
absl::Status CheckEqualDigests(TortureCluster& cluster);

// Stops all servers, and checks that they exit gracefully.
absl::Status StopAll(TortureCluster& cluster);

// Returns the first log line that reports a failed assertion, a sanitizer error or a panic as an error.
absl::Status ScanLogs(const std::string& directory);

}  // namespace cairn::jepsen
