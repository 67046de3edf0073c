#pragma once

#include <absl/status/status.h>

#include <string_view>

#include "kv/model/revision.h"

namespace cairn::kv {

class KeyIndex;
class OrderedKv;
class WriteBatch;

// The write-behind: writes the oldest frozen key table, if any, to disk, advances the watermark and drops the
// table. Safe to repeat after a crash. Runs on the worker thread or while opening.
//
// The column family `index` has each key's newest version and `versions` the older ones. The write that adds
// a version also moves its predecessor.
absl::Status WriteOldestFrozenTable(KeyIndex& index, OrderedKv& kv);

// Adds writes to `batch` that remove the versions of `key` above `at` from the on-disk index and restore the
// newest remaining one. Rolls back a partly written request; idempotent.
absl::Status RollBackVersions(OrderedKv& kv, WriteBatch& batch, std::string_view key, RevisionId at);

}  // namespace cairn::kv
