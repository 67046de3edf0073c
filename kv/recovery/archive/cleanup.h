#pragma once

#include "kv/recovery/archive/inventory.h"
#include "kv/recovery/archive/recent_segments.h"

namespace cairn::kv::recovery::archive {

// Deletes the history's expired objects and superseded manifests, and merges small objects. It is safe to
// interrupt, and to run with an old manifest. `recent` may be null. Blocks the archiver's cleanup thread.
// REQUIRES: `manifest` was stored.
absl::Status CleanUp(ObjectStore& objects, const pb::Manifest& manifest, const Inventory& inventory,
                     RecentSegments* recent);

}  // namespace cairn::kv::recovery::archive
