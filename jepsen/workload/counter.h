#pragma once

#include <memory>

#include "jepsen/workload/workload.h"

namespace cairn::jepsen {

// The counter workload: each put takes the key's next version as a unique number; reads return the last one.
std::unique_ptr<Workload> StartCounter(const WorkloadContext& context);

}  // namespace cairn::jepsen
