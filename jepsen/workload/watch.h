#pragma once

#include <memory>

#include "jepsen/workload/workload.h"

namespace cairn::jepsen {

// The watch workload: continuous puts, deletes and compactions, with two watchers per member. One watches all
// keys and resumes across streams and members. The other runs short watches with random ranges and filters,
// from past, current, future and compact revisions.
std::unique_ptr<Workload> StartWatch(const WorkloadContext& context);

}  // namespace cairn::jepsen
