#pragma once

#include <vector>

#include "kv/config/flags.h"
#include "kv/config/settings.h"

namespace cairn::kv {

// Returns the initial members that --discovery-srv names, sorted by name. The other members are named by
// their URLs, since each publishes its own name. Blocks on DNS. REQUIRES: `advertise_peer_urls` and
// `peer_tls` are set.
absl::StatusOr<std::vector<ClusterEntry>> DiscoverMembers(const FlagValues& flags, Settings& settings);

}  // namespace cairn::kv
