#pragma once

#include <memory>

#include "jepsen/workload/workload.h"

namespace cairn::jepsen {

// The auth workload: an administrator changes a user's permission and password, while clients at every member
// act as that user. REQUIRES: auth is enabled, and the context's login has the root role.
std::unique_ptr<Workload> StartAuth(const WorkloadContext& context);

}  // namespace cairn::jepsen
