#pragma once

#include <memory>

#include "jepsen/workload/workload.h"

namespace cairn::jepsen {

// An administrator changes a user's permission and password, while clients at every node act as that user.
// REQUIRES: auth is enabled, and the stage's login has the root role.
std::unique_ptr<Workload> StartAuth(const Stage& stage);

}  // namespace cairn::jepsen
