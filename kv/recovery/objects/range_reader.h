#pragma once

#include <functional>

#include "kv/recovery/objects/object_store.h"

namespace cairn::kv::recovery {

struct ObjectRange {
  std::string bytes = {};
  std::uint64_t object_bytes = 0;
  std::string version = {};  // Changes when the object is replaced.
};

using FetchRange = std::function<absl::StatusOr<ObjectRange>(std::uint64_t offset)>;

// Reads an object with one call for each range, the first at once. Never mixes two versions: Aborted if
// the object is replaced. `fetch` runs on the reader's thread.
absl::StatusOr<std::unique_ptr<ObjectReader>> ReadInRanges(std::string name, FetchRange fetch);

}  // namespace cairn::kv::recovery
