#pragma once

#include <absl/container/inlined_vector.h>
#include <absl/status/statusor.h>

#include <optional>
#include <string>
#include <string_view>

#include "kv/store/schema/schema.h"

// The rows of `versions`, which hold the versions of a key that were replaced (docs/formats/store.md).
namespace cairn::kv::schema {

inline constexpr std::size_t kMaxVersionsPerRow = 16;

// Consecutive versions of one key. The row's key names the oldest, so one seek finds the row for any
// revision.
//
// A *packed* row, of format 6, also names the change that replaced its newest version. It therefore never
// answers for a later revision, and may outlast the key's deletion. A *plain* row has one version, and must
// be removed before the deletion that hides it.
struct VersionRow {
  absl::InlinedVector<VersionInfo, kMaxVersionsPerRow> versions;  // Newest first. Packed ones have no hash.
  std::optional<RevisionId> until;                                // Only in a packed row.

  // The version that was current at `at`, if this row has it. It may be a tombstone.
  [[nodiscard]] std::optional<VersionInfo> At(RevisionId at) const;
};

std::string EncodeVersionRow(const VersionRow& row);
absl::StatusOr<VersionRow> DecodeVersionRow(std::string_view value);

[[nodiscard]] bool IsPackedRow(std::string_view value);
// Whether `value` is a packed row that no read needs after a compaction at `compacted`.
[[nodiscard]] bool IsExpiredRow(std::string_view value, Revision compacted);

// Whether the store has format 6, which allows packed rows, and dead records without tombstones.
absl::StatusOr<bool> ExpiresByTables(OrderedKv& kv);

// Reads the newest version of `key` at or below `at` from `versions`; it may be a tombstone. `snapshot` may
// be null. REQUIRES: the key's row in `index` is above `at`.
absl::StatusOr<std::optional<VersionInfo>> OlderVersion(OrderedKv& kv, const KvSnapshot* snapshot,
                                                        std::string_view key, RevisionId at);

}  // namespace cairn::kv::schema
