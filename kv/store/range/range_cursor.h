#pragma once

#include <absl/status/statusor.h>

#include <functional>
#include <memory>

#include "kv/store/generation.h"
#include "kv/store/reader.h"
#include "kv/store/response/byte_budget.h"

namespace cairn::kv {

// Implements Reader::OpenRange(). `generation` returns the current generation for each new view. All
// sorting cursors share `memory`.
absl::StatusOr<std::unique_ptr<RangeCursor>> OpenRangeCursor(
    std::function<std::shared_ptr<Generation>()> generation, std::shared_ptr<ByteBudget> memory,
    const etcdserverpb::RangeRequest& request, const StreamLimits& limits);

}  // namespace cairn::kv
