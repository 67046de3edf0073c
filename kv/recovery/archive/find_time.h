#pragma once

#include <absl/status/statusor.h>

#include <optional>

#include "kv/recovery/archive/target.h"

namespace cairn::kv::recovery::archive {

// Finds the state at a time, or nothing if the history does not hold it. The revision is that of TimeSearch.
// What the leaders saw at their uploads can reject it, and places revisions that have no time, but never
// chooses against the stamps. FailedPrecondition lists the revisions if the time is ambiguous. Blocks; any
// thread.
absl::StatusOr<std::optional<Target>> FindTime(ObjectStore& objects, const pb::Manifest& manifest,
                                               WallTime time, WallTime now, const Progress& progress);

}  // namespace cairn::kv::recovery::archive
