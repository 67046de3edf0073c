#pragma once

#include <absl/status/statusor.h>

#include <cstdint>

#include "kv/store/ordered_kv.h"

namespace cairn::kv {

// One step of building the stored ranks, or of splitting the spans that have grown. Returns whether work may
// be left. REQUIRES: no write-behind or compaction step runs meanwhile.
absl::StatusOr<bool> RefineRanks(OrderedKv& kv, std::int64_t count_span_keys);

}  // namespace cairn::kv
