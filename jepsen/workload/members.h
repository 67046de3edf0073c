#pragma once

#include <memory>

#include "jepsen/workload/workload.h"

namespace cairn::jepsen {

// The members workload: adds, lists, tries to promote and removes learners that are never started. Their peer
// URLs are unused loopback addresses.
std::unique_ptr<Workload> StartMembers(const WorkloadContext& context);

}  // namespace cairn::jepsen
