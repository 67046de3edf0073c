#pragma once

#include "kv/feature/recovery/objects/encrypted_store.h"
#include "kv/feature/recovery/objects/object_store.h"

namespace cairn::kv::recovery {

// Fails only for a bad URL or key file. It does not touch the destination. The store is thread-safe.
absl::StatusOr<std::unique_ptr<ObjectStore>> OpenObjectStore(const ObjectStoreOptions& options);
// With a key that has been read, in place of the options' file.
absl::StatusOr<std::unique_ptr<ObjectStore>> OpenObjectStore(const ObjectStoreOptions& options,
                                                             std::optional<ObjectKey> key);

}  // namespace cairn::kv::recovery
