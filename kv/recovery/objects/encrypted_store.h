#pragma once

#include <optional>

#include "kv/recovery/objects/object_key.h"
#include "kv/recovery/objects/object_store.h"

namespace cairn::kv::recovery {

// Encrypts and authenticates the objects of `inner` (docs/formats/archive.md). Without a key it stores them
// as they are, and rejects encrypted ones. Either way it rejects invalid names. Thread-safe.
std::unique_ptr<ObjectStore> WithEncryption(std::unique_ptr<ObjectStore> inner, std::optional<ObjectKey> key);

}  // namespace cairn::kv::recovery
