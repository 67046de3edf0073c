#pragma once

#include <string>
#include <vector>

#include "kv/apply/database.h"
#include "raft/core/input.h"

namespace cairn::kv {

// Applies all of `log`, committed or not. REQUIRES: the member has a new cluster ID.
absl::Status ApplyRestOfLog(const raft::RestoredState& log, raft::NodeId self, raft::StateMachine& machine);

// Applies the rest of `log`, makes `self` the only member, and closes the database.
// `peer_urls` apply if none are recorded, or with `replaces_urls`. REQUIRES: the member has a new cluster ID.
absl::Status MakeSoleMember(raft::NodeId self, const std::vector<std::string>& peer_urls,
                            const raft::RestoredState& log, KvDatabase& database, bool replaces_urls = false);

}  // namespace cairn::kv
