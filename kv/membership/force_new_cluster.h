// --force-new-cluster acts once: a repetition would drop the members that have joined since, and they would
// go on as a second cluster. The file `forced` in the data directory shows that the previous start had the
// flag.
#pragma once

#include <absl/status/status.h>

#include <string>
#include <vector>

#include "kv/apply/database.h"
#include "kv/config/settings.h"
#include "kv/datadir/data_directory.h"
#include "raft/core/input.h"

namespace cairn::kv {

// Clears `force_new_cluster`, with a warning, if the previous start had the flag. Call it before anything
// else reads that setting.
void IgnoreRepeatedForce(Settings& settings);

// With `force_new_cluster`, makes the member of `directory` the only one of a new cluster, with every entry
// of its log applied and its revision raised. Then records whether this start has the flag. Durable when OK
// is returned; after a crash it can be repeated. Nothing is changed if the member is quarantined, removed or
// empty, or if its revision cannot be raised. REQUIRES: the log and the store are not open.
absl::Status ApplyForceFlag(DataDirectory& directory, const Settings& settings);

// Applies all of `log`, committed or not. REQUIRES: the member has a new cluster ID.
absl::Status ApplyRestOfLog(const raft::RestoredState& log, raft::NodeId self, raft::StateMachine& machine);

// Applies the rest of `log`, makes `self` the only member, and closes the database.
// `peer_urls` apply if none are recorded, or with `replaces_urls`. REQUIRES: the member has a new cluster ID.
absl::Status MakeSoleMember(raft::NodeId self, const std::vector<std::string>& peer_urls,
                            const raft::RestoredState& log, KvDatabase& database, bool replaces_urls = false);

}  // namespace cairn::kv
