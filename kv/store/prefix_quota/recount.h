#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <memory>
#include <stop_token>
#include <vector>

#include "kv/store/generation.h"

namespace cairn::kv {

// Counts the readable versions of each quota that needs it and that `selects` accepts. Reads their index and
// the whole history, from one snapshot. Blocks; any thread.
absl::StatusOr<std::vector<PrefixQuotaCorrection>> RecountQuotas(
    const std::shared_ptr<Generation>& generation, absl::FunctionRef<bool(const PrefixQuota&)> selects,
    const std::stop_token& stop);

}  // namespace cairn::kv
