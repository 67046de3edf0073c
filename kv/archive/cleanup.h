#pragma once

#include <absl/status/statusor.h>

#include "kv/archive/format.h"
#include "kv/model/stamp.h"
#include "kv/objects/object_store.h"

namespace cairn::kv::archive {

// Removes from the manifest what no moment from `oldest` on needs. The newest base always stays.
void Expire(pb::Manifest& manifest, WallTime oldest);

// DataLoss if an object that the newest state needs is not listed at the destination.
absl::Status CheckPresent(ObjectStore& objects, const pb::Manifest& manifest);

// Deletes the history's expired objects and superseded manifests, and merges small objects. It is safe to
// interrupt, and to run with an old manifest. REQUIRES: `manifest` was stored.
absl::Status CleanUp(ObjectStore& objects, const pb::Manifest& manifest);

}  // namespace cairn::kv::archive
