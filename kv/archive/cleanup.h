#pragma once

#include <absl/status/statusor.h>

#include <chrono>

#include "kv/archive/format.h"
#include "kv/model/stamp.h"
#include "kv/objects/object_store.h"

namespace cairn::kv::archive {

// Removes from the manifest what no moment within the retention needs. The newest base always stays.
// A base keeps a longer retention of its own, because the present writer may be a copy of the cluster.
void Expire(pb::Manifest& manifest, WallTime now, std::chrono::milliseconds retention);

// DataLoss if an object that the newest state needs is not listed at the destination.
absl::Status CheckBasePresent(ObjectStore& objects, const pb::Manifest& manifest);
absl::Status CheckChangesPresent(ObjectStore& objects, const pb::Manifest& manifest);

// Deletes the history's expired objects and superseded manifests, and merges small objects. It is safe to
// interrupt, and to run with an old manifest. REQUIRES: `manifest` was stored.
absl::Status CleanUp(ObjectStore& objects, const pb::Manifest& manifest);

}  // namespace cairn::kv::archive
