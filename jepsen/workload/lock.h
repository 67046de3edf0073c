#pragma once

#include <memory>

#include "jepsen/workload/workload.h"

namespace cairn::jepsen {

// The lock workload: each lock protects a value that only its holder writes. Occasionally a holder pauses
// beyond its lease's TTL and then writes anyway, like a process stopped just after checking its lease.
//
// Writes are fenced: each is conditional on still holding the lock (docs/locks.md).
std::unique_ptr<Workload> StartLock(const WorkloadContext& context);
// The same without fencing. It is expected to fail, which shows that the checker finds the anomalies.
std::unique_ptr<Workload> StartLockUnfenced(const WorkloadContext& context);

}  // namespace cairn::jepsen
