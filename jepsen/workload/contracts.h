#pragma once

#include <memory>

#include "jepsen/workload/workload.h"

namespace cairn::jepsen {

// Short request sequences on private keys, each for one rule of the API. Their results are read again and
// again, so across restarts and snapshots.
std::unique_ptr<Workload> StartContracts(const Stage& stage);

}  // namespace cairn::jepsen
