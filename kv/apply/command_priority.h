#pragma once

#include <string_view>

#include "raft/replica/priority.h"

namespace cairn::kv {

// Returns a command's proposal priority. Renewals and expiry are urgent, so that write overload neither costs
// a client its lock nor keeps a dead client's lock held. So are the commands that protect the disk.
raft::Priority PriorityOfCommand(std::string_view command);

}  // namespace cairn::kv
