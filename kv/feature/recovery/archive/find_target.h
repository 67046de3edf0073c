#pragma once

#include <optional>
#include <string_view>

#include "kv/feature/recovery/archive/target.h"

namespace cairn::kv::recovery::archive {

// Finds a moment, or without one the newest state, in the history `id`. An empty `id` suffices if there is
// only one. OutOfRange and InvalidArgument list what the archive holds. See also FindTime(). Blocks; any
// thread.
absl::StatusOr<Target> FindTarget(ObjectStore& objects, const Catalog& catalog, std::string_view id,
                                  const std::optional<Moment>& moment, WallTime now,
                                  const Progress& progress);

}  // namespace cairn::kv::recovery::archive
