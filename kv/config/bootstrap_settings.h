#pragma once

#include <absl/status/status.h>

#include <vector>

#include "kv/config/flags.h"
#include "kv/config/settings.h"

namespace cairn::kv {

// Returns the initial members that --discovery-srv names, sorted by name. The other members are named by
// their URLs, since each publishes its own name. Blocks on DNS. REQUIRES: `advertise_peer_urls` and
// `peer_tls` are set.
absl::StatusOr<std::vector<ClusterEntry>> DiscoverMembers(const FlagValues& flags, Settings& settings);

// Sets `follow` from the --follow-etcd flags. Opens no file. REQUIRES: the client URLs are set.
absl::Status ApplyFollowFlags(const FlagValues& flags, Settings& settings);

// --found-before, --grow-to and the --restore flags. REQUIRES: the membership and follow flags are applied.
absl::Status ApplyFoundingFlags(const FlagValues& flags, Settings& settings);

}  // namespace cairn::kv
