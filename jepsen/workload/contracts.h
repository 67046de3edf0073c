#pragma once

#include <memory>

#include "jepsen/workload/workload.h"

namespace cairn::jepsen {

// The contracts workload: short request sequences on private keys, each testing one rule of the API. The
// results are reread repeatedly, across restarts and snapshots.
std::unique_ptr<Workload> StartContracts(const WorkloadContext& context);

}  // namespace cairn::jepsen
