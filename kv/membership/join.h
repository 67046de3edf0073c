#pragma once

#include <absl/status/statusor.h>

#include "kv/config/settings.h"
#include "kv/datadir/identity.h"
#include "raft/transport/peer_url.h"

namespace cairn::node {

// Asks the other members that --initial-cluster names who this node is: somebody has added it to their
// cluster ('member add'), and that counts, not the flags. Waits for them some seconds. Unavailable: nobody
// answers. NotFound: nobody knows of it. FailedPrecondition: that member has been started before, with data
// that are not here.
absl::StatusOr<Bootstrap> AskToJoin(const Settings& settings, const raft::TlsCredentialsFor& tls);

}  // namespace cairn::node
