#pragma once

#include <absl/status/status.h>

#include "kv/store/options.h"
#include "kv/store/ordered_kv.h"
#include "kv/store/schema/schema.h"

namespace cairn::kv {

// The removal of history below format 6, where an earlier release may open the store and takes every stored
// record for a live one. Reads some changes from `progress.next` on, writes tombstones for what they have
// made dead, and stores the new progress.
//
// A crash may come between any two changes. The order is safe because a key's versions go oldest first: a
// deletion outlasts the versions that it hides, and a dead record the one that it names as its predecessor.
//
// REQUIRES: the target is published, the index is written up to it, and `versions` has no packed row.
absl::Status RemoveSomeRows(OrderedKv& kv, const StoreOptions& options, schema::Compaction& progress);

}  // namespace cairn::kv
