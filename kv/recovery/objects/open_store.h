#pragma once

#include "kv/recovery/objects/object_store.h"

namespace cairn::kv::recovery {

// Fails only for a bad URL or key file. It does not touch the destination. The store is thread-safe.
absl::StatusOr<std::unique_ptr<ObjectStore>> OpenObjectStore(const ObjectStoreOptions& options);

}  // namespace cairn::kv::recovery
