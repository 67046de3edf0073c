#pragma once

#include <string_view>

#include "raft/replica/lane.h"

namespace cairn::kv {

// A raft::LaneOf. Urgent are renewals and expiry, since no flood of writes may cost a client its lock or keep
// a dead one's from the others; and what stops a flood that fills the disk.
raft::Lane LaneOfCommand(std::string_view command);

}  // namespace cairn::kv
