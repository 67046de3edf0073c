#pragma once

#include <absl/status/status.h>

#include <string>

#include "kv/config/settings.h"
#include "kv/model/member.h"

namespace cairn::kv {

// Start-up check: DataLoss if the store lists no members. A restart opens the store without initial members,
// so an empty list means that its contents were lost.
absl::Status CheckStoreHasMembers(const Members& stored, const std::string& store_path);

// Rejects settings with another member's name and peer URL: the directory is probably a copy, and two
// processes with one identity could vote twice.
absl::Status CheckNotAnotherMember(const Members& stored, raft::NodeId self, const Settings& settings);

}  // namespace cairn::kv
