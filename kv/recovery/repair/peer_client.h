#pragma once

#include <stop_token>

#include "kv/datadir/identity.h"
#include "kv/integrity/repair/procedure.h"
#include "kv/membership/peer_caller.h"
#include "raft/lineage/lineage.h"

namespace cairn::kv::recovery {

// Makes the procedure's calls to peer ports until it ends. `stop` is checked between calls. Blocks; any
// thread.
absl::Status RunOnPeers(repair::Procedure& procedure, const DirectoryOwner& self,
                        const raft::TlsCredentialsFor& tls, const raft::Lineage& lineage = {},
                        const std::stop_token& stop = {});

}  // namespace cairn::kv::recovery
