#include "kv/store/compaction/index_scan.h"

#include <absl/cleanup/cleanup.h>

#include "kv/store/background_write.h"
#include "kv/store/schema/version_rows.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

// Work is counted in rows read. StoreOptions::compaction_step counts writes.
constexpr std::size_t kWorkOfAWrite = 8;
constexpr std::size_t kWorkOfARecord = 64;
constexpr std::size_t kRecordBytesPerWork = 1024;
constexpr std::size_t kMaxSizingWork = 1 << 20;  // About 16,000 small records, or 1 GiB of large ones.
constexpr int kRowsBeforeSeek = 16;

std::size_t RowBytesAt(const Cursor& cursor) {
  return kRowOverheadBytes + cursor.key().size() + cursor.value().size();
}

absl::Status StatusOf(const Cursor& cursor) { return cursor.Valid() ? absl::OkStatus() : cursor.status(); }

absl::StatusOr<RevisionId> OldestIdAt(const Cursor& versions) {
  if (const std::optional<RevisionId> id = schema::IdOfHistoryKey(versions.key())) return *id;
  return absl::DataLossError("store: a key of `versions` cannot be decoded");
}

}  // namespace

absl::StatusOr<bool> IndexScan::Step() {
  const CursorBounds rest{.lower = key_row_, .upper = std::nullopt, .cache = CacheUse::kBypass};
  index_ = kv_.NewCursor(Family::kIndex, rest);
  versions_ = kv_.NewCursor(Family::kVersions, rest);
  const absl::Cleanup close = [this] { index_ = nullptr, versions_ = nullptr; };
  index_->Seek(key_row_);
  versions_->Seek(key_row_);
  for (step_work_ = 0;;) {
    // A failed cursor looks like one at its end, which would make all further records dead.
    CAIRN_RETURN_IF_ERROR(StatusOf(*index_));
    CAIRN_RETURN_IF_ERROR(StatusOf(*versions_));
    if (!index_->Valid() && !versions_->Valid()) break;
    if (index_->Valid() && (!versions_->Valid() || index_->key() < versions_->key())) {
      key_row_ = index_->key();
    } else {
      CAIRN_RETURN_IF_ERROR(OldestIdAt(*versions_).status());
      key_row_ = versions_->key().substr(0, versions_->key().size() - schema::kRevisionBytes);
    }
    if (StepIsFull()) break;
    CAIRN_RETURN_IF_ERROR(VisitKey());
  }
  CAIRN_RETURN_IF_ERROR(kv_.Write(*batch_));
  batch_->Clear();
  return !index_->Valid() && !versions_->Valid();
}

// Moves both cursors past the key, unless the step ends among its dead rows. The next step then repeats the
// lookup, because the write-behind may have moved the version.
absl::Status IndexScan::VisitKey() {
  ++step_work_;
  const bool in_index = index_->Valid() && index_->key() == key_row_;
  std::optional<Visible> visible;
  if (in_index) {
    CAIRN_ASSIGN_OR_RETURN(const VersionInfo latest, schema::DecodeVersion(index_->value()));
    if (latest.id.main <= found_.compacted) {
      visible = {.version = latest, .family = Family::kIndex};
    } else {
      CAIRN_ASSIGN_OR_RETURN(visible, FindInVersions());
    }
  }
  CAIRN_RETURN_IF_ERROR(RemoveHiddenRows());
  if (!in_index || AtVersionOfKey()) return absl::OkStatus();
  found_.live_index_bytes += RowBytesAt(*index_);
  if (visible) CAIRN_RETURN_IF_ERROR(KeepOrRemove(*visible));
  index_->Next();
  return absl::OkStatus();
}

// As schema::OlderVersion(). Leaves the cursor at the rows that no read reaches.
absl::StatusOr<std::optional<IndexScan::Visible>> IndexScan::FindInVersions() {
  const RevisionId at = schema::EndOf(found_.compacted);
  for (int skipped = 1; AtVersionOfKey(); ++skipped, ++step_work_) {
    CAIRN_ASSIGN_OR_RETURN(const RevisionId oldest, OldestIdAt(*versions_));
    if (oldest <= at) break;
    skipped < kRowsBeforeSeek ? versions_->Next() : versions_->Seek(schema::HistoryKeyOfRow(key_row_, at));
  }
  if (!AtVersionOfKey()) return std::nullopt;
  const absl::StatusOr<schema::VersionRow> row = schema::DecodeVersionRow(versions_->value());
  if (!row.ok()) return row.status();
  const std::optional<VersionInfo> version = row->At(at);
  if (!version) return std::nullopt;
  Visible visible{.version = *version, .family = Family::kVersions};
  if (!row->until) visible.plain_row = versions_->key();
  versions_->Next();
  return visible;
}

absl::Status IndexScan::RemoveHiddenRows() {
  if (AtVersionOfKey() && versions_->key() < hidden_row_) versions_->Seek(hidden_row_);
  hidden_row_.clear();
  for (bool first = true; AtVersionOfKey(); versions_->Next(), first = false) {
    if (StepIsFull() && !first) {
      hidden_row_ = versions_->key();
      break;
    }
    ++step_work_;
    if (schema::IsExpiredRow(versions_->value(), found_.compacted))
      found_.dead_versions_bytes += RowBytesAt(*versions_);
    if (schema::IsPackedRow(versions_->value())) continue;
    CAIRN_ASSIGN_OR_RETURN(const RevisionId id, OldestIdAt(*versions_));
    if (id.main >= found_.compacted) continue;
    found_.dead_versions_bytes += RowBytesAt(*versions_);
    CAIRN_RETURN_IF_ERROR(Remove(Family::kVersions, versions_->key()));
  }
  return StatusOf(*versions_);
}

// Decides about the version that a key had at the compact revision. A value stays however old it is, and even
// if it has been replaced since, because a read at the compact revision returns it. A record that is not
// listed as live here is deleted with the dead ones. A deletion may go, but only after the older rows that it
// hides, or the key would reappear.
//
// A watcher at the compact revision must see each of its changes, so those stay until the next compaction.
absl::Status IndexScan::KeepOrRemove(Visible& visible) {
  if (visible.version.id.main == found_.compacted) return absl::OkStatus();
  if (!visible.version.deletion) {
    if (visible.version.size == 0 && sizing_work_ < kMaxSizingWork) CAIRN_RETURN_IF_ERROR(ReadSize(visible));
    found_.records.Add(visible.version);
    return absl::OkStatus();
  }
  if (visible.family == Family::kVersions)
    return visible.plain_row.empty() ? absl::OkStatus() : Remove(Family::kVersions, visible.plain_row);
  found_.live_index_bytes -= RowBytesAt(*index_);
  return Remove(Family::kIndex, key_row_);
}

// Earlier releases stored no sizes. Each scan adds some, so that none reads a large store whole.
absl::Status IndexScan::ReadSize(Visible& visible) {
  const std::string key = schema::RevisionKey(visible.version.id);
  CAIRN_ASSIGN_OR_RETURN(const auto row, kv_.Get(Family::kRevisions, key));
  if (row == nullptr) return schema::MissingRecord(visible.version.id);
  CAIRN_ASSIGN_OR_RETURN(const schema::Change change, schema::DecodeChange(row->bytes()));
  visible.version.size = static_cast<std::uint32_t>(change.record.size());
  const std::size_t work = kWorkOfARecord + change.record.size() / kRecordBytesPerWork;
  sizing_work_ += work;
  step_work_ += work;
  if (visible.family == Family::kIndex)
    batch_->Put(Family::kIndex, key_row_, schema::EncodeVersion(visible.version));
  return WriteIfLarge(kv_, *batch_);
}

absl::Status IndexScan::Remove(Family family, std::string_view row) {
  step_work_ += kWorkOfAWrite;
  batch_->Delete(family, row);
  return WriteIfLarge(kv_, *batch_);
}

bool IndexScan::StepIsFull() const { return step_work_ >= kWorkOfAWrite * options_.compaction_step; }

}  // namespace cairn::kv
