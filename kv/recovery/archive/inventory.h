#pragma once

#include <absl/status/statusor.h>

#include <map>
#include <string>

#include "kv/recovery/archive/segment_reader.h"

namespace cairn::kv::recovery::archive {

// The bases and changes of a history that the destination lists. Take it after reading the manifest.
struct Inventory {
  std::map<std::string, std::uint64_t> bases;  // The bases' stored sizes, by name.
  ChangesListing changes;
  std::map<std::uint64_t, absl::Status> damaged_bases;  // By ID, as far as someone has read them.

  // DataLoss if the base is missing, truncated or known to be damaged.
  [[nodiscard]] absl::Status CheckBase(const pb::Manifest& manifest, const pb::Base& base) const;
  // DataLoss if the newest base, or a change after it, is lost.
  [[nodiscard]] absl::Status CheckNewest(const pb::Manifest& manifest) const;
};
// Lists the history's objects without reading them. Blocks; any thread.
absl::StatusOr<Inventory> TakeInventory(ObjectStore& objects, std::uint64_t history);

// Checks only the newest base, with one request.
absl::Status CheckBasePresent(ObjectStore& objects, const pb::Manifest& manifest);

}  // namespace cairn::kv::recovery::archive
