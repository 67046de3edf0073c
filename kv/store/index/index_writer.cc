#include "kv/store/index/index_writer.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "kv/store/count/stored_ranks.h"
#include "kv/store/index/key_index.h"
#include "kv/store/schema/version_rows.h"
#include "raft/base/probe.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

constexpr std::size_t kPrefetchedKeys = 32;

// Writes all versions of one key and leaves `it` at the next key.
absl::Status WriteKey(OrderedKv& kv, BulkWrite& rows, KeyTable::Iterator& it, bool packs) {
  const std::string_view key = it.key();
  const std::string latest_row = schema::LatestKey(key);
  // The predecessor that the applier found is still the row in `index`: older tables are written first, and
  // compaction keeps a version until its successor is on disk.
  std::optional<VersionInfo> latest = it.predecessor();
  if (!latest) {
    CAIRN_ASSIGN_OR_RETURN(latest, schema::LatestVersion(kv, nullptr, latest_row));
  }
  // A crash may have kept the rows of a table and lost its watermark.
  const auto is_new = [&] { return it.Valid() && it.key() == key && (!latest || it.info().id > latest->id); };
  schema::VersionRow row;
  const auto end_row = [&] {
    const RevisionId oldest = row.versions.back().id;
    absl::Status status = rows.Put(Family::kVersions, schema::HistoryKeyOfRow(latest_row, oldest),
                                   schema::EncodeVersionRow(row));
    row.versions.clear();
    if (packs) row.until = oldest;
    return status;
  };
  const auto add_history = [&](const VersionInfo& info) {
    row.versions.push_back(info);
    return packs && row.versions.size() < schema::kMaxVersionsPerRow ? absl::OkStatus() : end_row();
  };
  if (is_new()) {
    if (packs) row.until = it.info().id;
    CAIRN_RETURN_IF_ERROR(rows.Put(Family::kIndex, latest_row, schema::EncodeVersion(it.info())));
    for (it.Next(); is_new(); it.Next()) CAIRN_RETURN_IF_ERROR(add_history(it.info()));
    if (latest) CAIRN_RETURN_IF_ERROR(add_history(*latest));
    if (!row.versions.empty()) CAIRN_RETURN_IF_ERROR(end_row());
  }
  if (it.Valid() && it.key() == key) it.NextKey();
  return absl::OkStatus();
}

// A key that changed more than once in one table is likely to be used again soon, and stays hot while it
// changes in every table. A bulk load of new keys therefore leaves no hot keys in memory.
bool IsHotKey(KeyTable::Iterator it, const KeyTable* hot_before) {
  const std::string_view key = it.key();
  const RevisionId newest = it.info().id;
  it.Next();
  return (it.Valid() && it.key() == key) || (hot_before != nullptr && hot_before->Newest(key, newest));
}

}  // namespace

absl::Status WriteOldestFrozenTable(KeyIndex& index, OrderedKv& kv) {
  const std::optional<KeyIndex::Frozen> frozen = index.OldestFrozen();
  if (!frozen) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const bool packs, schema::ExpiresByTables(kv));
  const std::unique_ptr<BulkWrite> rows = kv.NewBulkWrite();
  KeyTable::Iterator it(*frozen->table);
  const std::shared_ptr<const KeyTable> hot_before = index.tables()->hot_keys;
  std::shared_ptr<KeyTable> hot_keys;
  it.SeekToFirst();
  for (std::size_t keys = 0; it.Valid(); ++keys) {
    if (keys % kPrefetchedKeys == 0) it.PrefetchVersions(kPrefetchedKeys);
    if (IsHotKey(it, hot_before.get())) {
      if (hot_keys == nullptr) hot_keys = std::make_shared<KeyTable>(frozen->table->bytes());
      hot_keys->Insert(it.key(), it.info());
    }
    CAIRN_RETURN_IF_ERROR(WriteKey(kv, *rows, it, packs));
  }
  CAIRN_RETURN_IF_ERROR(rows->Finish());
  // Not part of the bulk write, because the applier writes to `meta` concurrently.
  const std::unique_ptr<WriteBatch> batch = kv.NewBatch();
  batch->Put(Family::kMeta, schema::kWatermarkRow, schema::EncodeRevision(frozen->last));
  CAIRN_RETURN_IF_ERROR(AdvanceRanks(kv, *frozen, *batch));
  CAIRN_RETURN_IF_ERROR(kv.Write(*batch));
  // Dropped last, so that a reader always finds each version in memory, on disk or both.
  index.DropOldestFrozen(std::move(hot_keys));
  return absl::OkStatus();
}

absl::Status RollBackVersions(OrderedKv& kv, WriteBatch& batch, std::string_view key, RevisionId at) {
  const std::string latest_row = schema::LatestKey(key);
  CAIRN_ASSIGN_OR_RETURN(const std::optional<VersionInfo> latest,
                         schema::LatestVersion(kv, nullptr, latest_row));
  if (!latest || latest->id <= at) return absl::OkStatus();
  CAIRN_PROBE("index_unfinished_request_removed");
  batch.Delete(Family::kIndex, latest_row);
  const auto cursor =
      kv.NewCursor(Family::kVersions, {.lower = latest_row, .upper = schema::IndexAfter(key)});
  for (cursor->Seek(latest_row); cursor->Valid(); cursor->Next()) {  // Descending.
    CAIRN_ASSIGN_OR_RETURN(schema::VersionRow row, schema::DecodeVersionRow(cursor->value()));
    if (row.until && *row.until <= at) break;  // The key did not exist then.
    batch.Delete(Family::kVersions, cursor->key());
    const std::optional<VersionInfo> restored = row.At(at);
    if (!restored) continue;
    batch.Put(Family::kIndex, latest_row, schema::EncodeVersion(*restored));
    row.versions.erase(row.versions.begin(), std::ranges::find(row.versions, *restored) + 1);
    row.until = restored->id;
    if (!row.versions.empty()) batch.Put(Family::kVersions, cursor->key(), schema::EncodeVersionRow(row));
    break;
  }
  return cursor->status();
}

}  // namespace cairn::kv
