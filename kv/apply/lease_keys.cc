#include "kv/apply/lease_keys.h"

#include <fmt/format.h>

#include "kv/store/schema/lease_rows.h"
#include "raft/base/status.h"

namespace cairn::kv {

absl::Status DeleteAttachedKey(Writer& writer, LeaseId id, std::string_view key) {
  CAIRN_ASSIGN_OR_RETURN(const std::optional<VersionInfo> live,
                         writer.view().Lookup(key, writer.including_request()));
  if (!live || live->lease != id) {
    return absl::DataLossError(fmt::format(
        "store: a key of {} bytes is attached to lease {:x}, which its live version does not name",
        key.size(), id.value()));
  }
  return writer.Delete(key, *live);
}

absl::StatusOr<std::size_t> DeleteAttached(Writer& writer, LeaseId id) {
  std::size_t bytes = 0;
  // The cursor reads an implicit snapshot, so it does not see these deletions.
  const CursorBounds rows = schema::AttachedRows(id);
  const auto cursor = writer.view().kv().NewCursor(Family::kLease, rows);
  for (cursor->Seek(rows.lower); cursor->Valid(); cursor->Next()) {
    const std::string_view key = schema::AttachedKey(cursor->key());
    bytes += key.size() + kAttachedOverhead;
    CAIRN_RETURN_IF_ERROR(DeleteAttachedKey(writer, id, key));
    CAIRN_RETURN_IF_ERROR(writer.SplitIfLarge());
  }
  CAIRN_RETURN_IF_ERROR(cursor->status());
  return bytes;
}

absl::StatusOr<std::optional<std::vector<std::string>>> ListAttached(const Writer& writer, LeaseId id,
                                                                     std::size_t max_bytes) {
  std::vector<std::string> keys;
  std::size_t bytes = 0;
  const CursorBounds rows = schema::AttachedRows(id);
  const auto cursor = writer.view().kv().NewCursor(Family::kLease, rows);
  for (cursor->Seek(rows.lower); cursor->Valid(); cursor->Next()) {
    const std::string_view key = schema::AttachedKey(cursor->key());
    bytes += key.size() + kAttachedOverhead;
    if (bytes > max_bytes) return std::nullopt;
    keys.emplace_back(key);
  }
  CAIRN_RETURN_IF_ERROR(cursor->status());
  return keys;
}

}  // namespace cairn::kv
