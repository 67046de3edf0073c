#pragma once

#include <memory>

#include "kv/node/parts/part.h"

namespace cairn::kv::quota {

// On the leader, recounts the usage of the prefixes with a quota.
std::unique_ptr<node::Part> MakeRecount(const node::PartContext& member);
// Serves the quotas' RPCs, checks writes against them, and reports their usage in the metrics and the log.
std::unique_ptr<node::Part> MakeService(const node::PartContext& member);

}  // namespace cairn::kv::quota
