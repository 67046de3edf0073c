#pragma once

#include "kv/config/urls.h"
#include "kv/feature/recovery/objects/object_store.h"

namespace cairn::kv::recovery::s3 {

// Stores objects in an existing bucket. Thread-safe. REQUIRES: callers pass valid names.
std::unique_ptr<ObjectStore> MakeStore(const ObjectUrl& url, absl::Duration timeout);

}  // namespace cairn::kv::recovery::s3
