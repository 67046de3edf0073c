#pragma once

#include <memory>

#include "jepsen/workload/workload.h"

namespace cairn::jepsen {

// The list-append workload: multi-key transactions that append to lists and read them. A list is one key's
// value. An append is an optimistic read-modify-write, so a conflicting transaction fails.
std::unique_ptr<Workload> StartListAppend(const WorkloadContext& context);

}  // namespace cairn::jepsen
