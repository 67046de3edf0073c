#pragma once

#include <absl/status/status.h>

#include <string>

#include "kv/config/settings.h"
#include "kv/model/member.h"

namespace cairn::node {

// A restart opens the store without initial members, so a store that has none was lost. DataLoss then.
absl::Status CheckStoreHasMembers(const kv::Members& stored, const std::string& store_path);

// Refuses settings whose name and peer URL are those of another member: the directory is probably a copy, and
// two processes with one identity could vote twice.
absl::Status CheckNotAnotherMember(const kv::Members& stored, raft::NodeId self, const Settings& settings);

}  // namespace cairn::node
