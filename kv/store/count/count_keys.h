#pragma once

#include <absl/status/statusor.h>

#include <cstdint>

#include "kv/model/range.h"
#include "kv/model/revision.h"
#include "kv/store/key_budget.h"
#include "kv/store/ordered_kv.h"
#include "kv/store/view.h"

namespace cairn::kv {

// The exact number of keys in `range` at `revision`. Walks only what no cached rank table covers, and caches
// the result of a long walk (docs/internals/store.md). errors::WouldBlock() when the budget is
// spent. REQUIRES: `revision` is readable in `view`. In the writer's view it may be the one in progress.
absl::StatusOr<std::int64_t> CountKeys(const View& view, const KeyRange& range, Revision revision,
                                       KeyBudget& budget);

// One step of building the stored ranks, or of splitting the spans that have grown. Returns whether work may
// be left. REQUIRES: no write-behind or compaction step runs meanwhile.
absl::StatusOr<bool> RefineRanks(OrderedKv& kv, std::int64_t count_span_keys);

}  // namespace cairn::kv
