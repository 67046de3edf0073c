#pragma once

#include "kv/feature/recovery/objects/object_store.h"

namespace cairn::kv::recovery {

// Stores each object as a file below `root`, which the first write creates. Thread-safe. REQUIRES: callers
// pass valid names.
std::unique_ptr<ObjectStore> MakeDirectoryStore(const std::string& root, const ObjectStoreOptions& options);

}  // namespace cairn::kv::recovery
