#pragma once

#include <absl/status/statusor.h>

#include "kv/config/settings.h"
#include "kv/datadir/identity.h"
#include "raft/transport/peer_url.h"

namespace cairn::kv {

// Fetches the identity that 'member add' assigned to this member from the peers in --initial-cluster. Retries
// for several seconds. Unavailable: no peer responds. NotFound: the member was not added. FailedPrecondition:
// the member has already run with another data directory.
absl::StatusOr<Bootstrap> JoinCluster(const Settings& settings, const raft::TlsCredentialsFor& tls);

}  // namespace cairn::kv
