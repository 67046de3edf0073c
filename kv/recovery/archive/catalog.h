#pragma once

#include <absl/status/statusor.h>

#include <string>
#include <string_view>
#include <vector>

#include "kv/recovery/archive/format.h"
#include "kv/recovery/objects/object_store.h"

namespace cairn::kv::recovery::archive {

// The manifests at a destination.
struct Catalog {
  std::vector<pb::Manifest> histories;   // The most recently written first.
  std::vector<pb::Manifest> superseded;  // Of runs that another has continued.
  std::vector<absl::Status> problems;  // Manifests that are lost or damaged, or need another key or program.

  // The ID that users see. Copies of a data directory can share a history's past; they get their run's ID.
  [[nodiscard]] std::string IdOf(const pb::Manifest& history) const;
  // The history with this ID, or all if `id` is empty. An error instead of none.
  [[nodiscard]] absl::StatusOr<std::vector<const pb::Manifest*>> Find(std::string_view id) const;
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

}  // namespace cairn::kv::recovery::archive
