#pragma once

#include <memory>

#include "jepsen/workload/workload.h"

namespace cairn::jepsen {

// The register workload: get, put, compare-and-swap and delete on single keys, with unique values. All
// clients share a few keys, which rotate after a few hundred operations to keep each key's search short.
std::unique_ptr<Workload> StartRegister(const WorkloadContext& context);

}  // namespace cairn::jepsen
