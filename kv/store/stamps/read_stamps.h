#pragma once

#include <absl/status/statusor.h>

#include <cstddef>
#include <vector>

#include "kv/model/stamp.h"
#include "kv/store/view.h"

namespace cairn::kv {

// Implements Reader::ReadStamps() on a view.
absl::StatusOr<std::vector<StampRun>> ReadStampsOf(const View& view, Revision first, Revision last,
                                                   std::size_t max_runs);
// The same, with those of compacted revisions that `snapshot` still has. REQUIRES: `first` is not negative.
absl::StatusOr<std::vector<StampRun>> ReadStampsOf(OrderedKv& kv, const KvSnapshot* snapshot, Revision first,
                                                   Revision last, std::size_t max_runs);

}  // namespace cairn::kv
