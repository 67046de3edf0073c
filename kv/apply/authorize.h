#pragma once

#include <vector>

#include "kv/auth/rights.h"
#include "kv/model/command.h"

namespace cairn::kv {

// Whether a user without the root role may run `command`. Appends the leases whose keys must be writable too.
bool AllowsCommand(const auth::Rights& rights, const Command& command, std::vector<LeaseId>& leases);

}  // namespace cairn::kv
