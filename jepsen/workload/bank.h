#pragma once

#include <memory>

#include "jepsen/workload/workload.h"

namespace cairn::jepsen {

// The bank workload: transfers between two accounts, and reads of all accounts. Each account records the
// transfer that changed it last.
std::unique_ptr<Workload> StartBank(const WorkloadContext& context);

}  // namespace cairn::jepsen
