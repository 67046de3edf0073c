#pragma once

#include <memory>

#include "jepsen/workload/workload.h"

namespace cairn::jepsen {

// The sets workload: grow-only sets with one key per element, read as a range. A new set starts every few
// hundred elements.
std::unique_ptr<Workload> StartSets(const WorkloadContext& context);

}  // namespace cairn::jepsen
