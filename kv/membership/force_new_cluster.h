#pragma once

#include <absl/status/status.h>

#include <string>
#include <vector>

#include "kv/datadir/data_directory.h"

namespace cairn::kv {

// Makes the member of `directory` the only one of a new cluster, with every entry of its log applied.
// `peer_urls` are used if it has none recorded. Durable when OK is returned; after a crash it can be
// repeated. FailedPrecondition, with nothing changed: the member is quarantined or was removed. REQUIRES:
// !directory.is_new(); its log and store are not open.
absl::Status ForceNewCluster(DataDirectory& directory, const std::vector<std::string>& peer_urls);

}  // namespace cairn::kv
