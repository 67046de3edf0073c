#pragma once

#include <absl/status/status.h>

#include <string_view>

#include "kv/model/revision.h"

namespace cairn::kv {

class KeyIndex;
class OrderedKv;
class WriteBatch;

// Writes the oldest frozen table of the key index to the index family, moves the watermark and drops the
// table. Nothing to do is OK. May be repeated after a crash in the middle. The worker's thread, or before
// there is one.
//
// `index` has one row for the newest version of a key, `versions` one for each older version. A new version
// moves the one before it there, in the same write.
absl::Status WriteOldestBehind(KeyIndex& index, OrderedKv& kv);

// Adds to `batch` what removes the versions of `key` above `at` from both families, if there are any: the
// newest one that is left is the key's newest again. For a request that was not finished; may be repeated.
absl::Status TakeBack(OrderedKv& kv, WriteBatch& batch, std::string_view key, RevisionId at);

}  // namespace cairn::kv
