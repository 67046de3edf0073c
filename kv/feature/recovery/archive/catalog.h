#pragma once

#include <absl/status/statusor.h>

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "kv/feature/recovery/archive/format.h"
#include "kv/feature/recovery/archive/segment_reader.h"
#include "kv/feature/recovery/objects/object_store.h"

namespace cairn::kv::recovery::archive {

// The manifests at a destination.
struct Catalog {
  std::vector<pb::Manifest> histories;   // The most recently written first.
  std::vector<pb::Manifest> superseded;  // Of runs that another has continued.
  std::vector<absl::Status> problems;  // Manifests that are lost or damaged, or need another key or program.
  std::map<std::uint64_t, absl::Status> cold;  // By history, the error for a manifest in cold storage.

  // The ID that users see. Copies of a data directory can share a history's past; they get their run's ID.
  [[nodiscard]] std::string IdOf(const pb::Manifest& history) const;
  // The history with this ID, or all if `id` is empty. An error instead of none.
  [[nodiscard]] absl::StatusOr<std::vector<const pb::Manifest*>> Find(std::string_view id) const;
  // The histories that have no other manifests than those.
  [[nodiscard]] std::vector<std::uint64_t> ColdHistories() const;
  // One line for each history, each after a line break.
  [[nodiscard]] std::string Describe() const;
};

struct CatalogScope {
  std::optional<std::uint64_t> cluster = {};
  std::optional<std::uint64_t> history = {};  // Only with `cluster`.
  // Replaces lost manifests by their copies. Without `cluster`, a history's bases are the last resort.
  bool recover = true;
};
// Lists and reads the manifests. Blocks; any thread.
absl::StatusOr<Catalog> ReadCatalog(ObjectStore& objects, const CatalogScope& scope = {});

// "revision 7 (2026-03-01T14:05:00.000Z)".
std::string Describe(const pb::Position& position);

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
