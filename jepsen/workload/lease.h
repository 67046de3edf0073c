#pragma once

#include <memory>

#include "jepsen/workload/workload.h"

namespace cairn::jepsen {

// The lease workload: leases with one key each are renewed for a while and then left to expire, while clients
// poll their existence.
std::unique_ptr<Workload> StartLease(const WorkloadContext& context);

}  // namespace cairn::jepsen
