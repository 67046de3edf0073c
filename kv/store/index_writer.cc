#include "kv/store/index_writer.h"

#include <absl/container/inlined_vector.h>

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "kv/store/background_write.h"
#include "kv/store/generation.h"
#include "kv/store/schema.h"
#include "kv/store/view.h"
#include "raft/base/probe.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

// Of one key, in one write at most. A key that changes all the time may be all that a table holds.
constexpr std::size_t kVersionsInAPiece = 128;

// After a crash in the middle the store may already have some of a table.
bool IsNew(const KeyTable::Iterator& it, const std::optional<VersionInfo>& latest) {
  return !latest || it.info().id > latest->id;
}

// The version at `it` takes the place of `latest`, which becomes history with all between them.
void AddPiece(WriteBatch& batch, std::string_view latest_row, KeyTable::Iterator it,
              const std::optional<VersionInfo>& latest) {
  const std::string_view key = it.key();
  const auto add_history = [&](const VersionInfo& info) {
    batch.Put(Family::kVersions, schema::HistoryKey(key, info.id), schema::EncodeVersion(info));
  };
  batch.Put(Family::kIndex, latest_row, schema::EncodeVersion(it.info()));
  for (it.Next(); it.Valid() && it.key() == key && IsNew(it, latest); it.Next()) add_history(it.info());
  if (latest) add_history(*latest);
}

// All versions of one key; leaves `it` at the next key. The oldest piece goes first: wherever a crash comes,
// the store has every version up to the one that it calls the latest.
absl::Status WriteKey(OrderedKv& kv, WriteBatch& batch, KeyTable::Iterator& it) {
  const std::string_view key = it.key();
  const std::string latest_row = schema::LatestKey(key);
  // What the applier found is what the family has now: older tables are written before this one, and a
  // compaction leaves a version alone until the one that replaced it is written behind.
  std::optional<VersionInfo> latest = it.predecessor();
  if (!latest) {
    CAIRN_ASSIGN_OR_RETURN(latest, LatestVersion(kv, nullptr, latest_row));
  }
  absl::InlinedVector<KeyTable::Iterator, 1> pieces;  // At the newest version of each, newest first.
  for (std::size_t seen = 0; it.Valid() && it.key() == key; it.Next(), ++seen) {
    if (seen % kVersionsInAPiece == 0 && IsNew(it, latest)) pieces.push_back(it);
  }
  for (; !pieces.empty(); pieces.pop_back()) {
    AddPiece(batch, latest_row, pieces.back(), latest);
    latest = pieces.back().info();
    CAIRN_RETURN_IF_ERROR(WriteIfLarge(kv, batch));
  }
  return absl::OkStatus();
}

// A key that changed more than once while a table grew is likely to be wanted again soon. Those that did not
// are left out, so loading many new keys leaves nothing in memory.
bool IsPopular(KeyTable::Iterator it) {
  const std::string_view key = it.key();
  it.Next();
  return it.Valid() && it.key() == key;
}

}  // namespace

absl::Status WriteOldestBehind(Generation& generation) {
  const std::optional<KeyIndex::Frozen> frozen = generation.index().OldestFrozen();
  if (!frozen) return absl::OkStatus();
  OrderedKv& kv = generation.kv();
  const std::unique_ptr<WriteBatch> batch = kv.NewBatch();
  KeyTable::Iterator it(*frozen->table);
  std::shared_ptr<KeyTable> popular;
  for (it.SeekToFirst(); it.Valid();) {
    if (IsPopular(it)) {
      if (popular == nullptr) popular = std::make_shared<KeyTable>(frozen->table->bytes());
      popular->Insert(it.key(), it.info());
    }
    CAIRN_RETURN_IF_ERROR(WriteKey(kv, *batch, it));
  }
  batch->Put(Family::kMeta, schema::kWatermarkRow, schema::EncodeRevision(frozen->last));
  CAIRN_RETURN_IF_ERROR(kv.Write(*batch));
  // Only now: a reader that took the tables before finds the versions in both places, never in none.
  generation.index().DropOldestFrozen(std::move(popular));
  return absl::OkStatus();
}

absl::Status TakeBack(OrderedKv& kv, WriteBatch& batch, std::string_view key, RevisionId at) {
  const std::string latest_row = schema::LatestKey(key);
  CAIRN_ASSIGN_OR_RETURN(const std::optional<VersionInfo> latest, LatestVersion(kv, nullptr, latest_row));
  if (!latest || latest->id <= at) return absl::OkStatus();
  CAIRN_PROBE("index_unfinished_request_removed");
  batch.Delete(Family::kIndex, latest_row);
  const auto cursor =
      kv.NewCursor(Family::kVersions, {.lower = latest_row, .upper = schema::IndexAfter(key)});
  for (cursor->Seek(latest_row); cursor->Valid(); cursor->Next()) {  // Descending.
    CAIRN_ASSIGN_OR_RETURN(const VersionInfo info, schema::DecodeVersion(cursor->value()));
    batch.Delete(Family::kVersions, cursor->key());
    if (info.id > at) continue;
    batch.Put(Family::kIndex, latest_row, cursor->value());
    break;
  }
  return cursor->status();
}

}  // namespace cairn::kv
