#include "kv/store/attached_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "kv/model/errors.h"
#include "kv/model/key_value.h"
#include "kv/store/schema/lease_rows.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

class AttachedKeyScan {
 public:
  AttachedKeyScan(const View& view, LeaseId id, const ReadLimits& limits)
      : view_(view), id_(id), limits_(limits), budget_(KeyBudget::kUnlimited, limits.cancelled) {}

  absl::StatusOr<std::vector<std::string>> Run() && {
    CAIRN_RETURN_IF_ERROR(ScanLaterChanges());
    const bool in_order = keys_.empty();
    CAIRN_RETURN_IF_ERROR(ScanRows());
    if (in_order) return std::move(keys_);
    std::sort(keys_.begin(), keys_.end());
    keys_.erase(std::unique(keys_.begin(), keys_.end()), keys_.end());
    return std::move(keys_);
  }

 private:
  // A row is written together with its key's change, so without later changes the rows are the view's.
  absl::Status ScanRows() {
    const CursorBounds rows = schema::AttachedRows(id_);
    const auto cursor = view_.kv().NewCursor(Family::kLease, rows, view_.snapshot());
    for (cursor->Seek(rows.lower); cursor->Valid(); cursor->Next()) {
      const std::string_view key = schema::AttachedKey(cursor->key());
      CAIRN_RETURN_IF_ERROR(has_later_changes_ ? AddIfAttached(key) : Add(key));
    }
    return cursor->status();
  }

  // The first batches of an unfinished request may have removed attachment rows that the view must still see.
  // A key's first change after the view's revision identifies them. This scan is usually empty, and at most
  // as long as that request.
  absl::Status ScanLaterChanges() {
    const std::string from = schema::RevisionKey({.main = Next(view_.current()), .sub = 0});
    const auto cursor =
        view_.kv().NewCursor(Family::kRevisions, {.lower = from, .upper = std::nullopt}, view_.snapshot());
    for (cursor->Seek(from); cursor->Valid(); cursor->Next()) {
      has_later_changes_ = true;
      CAIRN_ASSIGN_OR_RETURN(const schema::Change change, schema::DecodeChange(cursor->value()));
      if (!change.previous || change.previous->main > view_.current()) continue;
      const std::optional<KeyValueView> record = DecodeKeyValue(change.record);
      if (!record) return absl::DataLossError("store: a record is not a key and value");
      CAIRN_RETURN_IF_ERROR(AddIfAttached(record->key));
    }
    return cursor->status();
  }

  absl::Status AddIfAttached(std::string_view key) {
    if (!budget_.TryConsume()) return errors::WouldBlock();
    CAIRN_ASSIGN_OR_RETURN(const std::optional<VersionInfo> live,
                           view_.Lookup(key, schema::EndOf(view_.current())));
    return live && live->lease == id_ ? Add(key) : absl::OkStatus();
  }

  absl::Status Add(std::string_view key) {
    if (budget_.IsCancelled()) return errors::WouldBlock();
    bytes_ += key.size() + sizeof(std::string);
    if (bytes_ > limits_.max_bytes) {
      return absl::ResourceExhaustedError(fmt::format(
          "etcdserver: the keys attached to the lease exceed {} bytes: ask without keys", limits_.max_bytes));
    }
    keys_.emplace_back(key);
    return absl::OkStatus();
  }

  const View& view_;
  const LeaseId id_;
  const ReadLimits& limits_;
  KeyBudget budget_;
  bool has_later_changes_ = false;  // The snapshot is ahead of the view's revision.
  std::vector<std::string> keys_;
  std::size_t bytes_ = 0;  // Size of `keys_`.
};

}  // namespace

absl::StatusOr<std::vector<std::string>> AttachedKeys(const View& view, LeaseId id,
                                                      const ReadLimits& limits) {
  return AttachedKeyScan(view, id, limits).Run();
}

absl::StatusOr<std::optional<std::string>> SeekAttachedKey(OrderedKv& kv, LeaseId id, std::string_view from) {
  CursorBounds rows = schema::AttachedRows(id);
  rows.lower = schema::AttachedRow(id, from);
  CAIRN_ASSIGN_OR_RETURN(const std::optional<std::string> row, kv.PartialSeek(Family::kLease, rows));
  if (!row) return std::nullopt;
  return std::string(schema::AttachedKey(*row));
}

}  // namespace cairn::kv
