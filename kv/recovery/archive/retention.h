#pragma once

#include <absl/status/statusor.h>

#include <chrono>
#include <optional>

#include "kv/recovery/archive/inventory.h"

namespace cairn::kv::recovery::archive {

// Returns the ID of a base before which no moment is within the retention, unless that is the first. It goes
// by the manifest's age, never by a date. It reads the whole base, because those before it are the only
// substitute, and notes damage in the inventory. A base keeps a longer retention of its own, because the
// present writer may be a copy of the cluster. Blocks the archiver's cleanup thread.
absl::StatusOr<std::optional<std::uint64_t>> FindNewFirstBase(ObjectStore& objects,
                                                              const pb::Manifest& manifest,
                                                              std::chrono::milliseconds retention,
                                                              Inventory& inventory);

// Removes from the manifest all that precedes the base. False if the manifest does not list it.
bool ExpireBefore(pb::Manifest& manifest, std::uint64_t base_id);

}  // namespace cairn::kv::recovery::archive
