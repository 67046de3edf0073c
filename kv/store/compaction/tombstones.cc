#include "kv/store/compaction/tombstones.h"

#include <memory>
#include <optional>
#include <string>

#include "kv/model/key_value.h"
#include "kv/store/background_write.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

// A watcher at the compact revision must see each of its changes, so those stay until the next compaction.
absl::Status RemoveRowsOf(OrderedKv& kv, RevisionId id, std::string_view value, Revision target,
                          WriteBatch& batch) {
  CAIRN_ASSIGN_OR_RETURN(const schema::Change change, schema::DecodeChange(value));
  const std::optional<KeyValueView> record = DecodeKeyValue(change.record);
  if (!record || (change.previous && (*change.previous >= id || change.previous->main < Revision{0})))
    return schema::MalformedRecord(id);
  const auto remove = [&](RevisionId dead) {
    batch.Delete(Family::kVersions, schema::HistoryKey(record->key, dead));
    batch.Delete(Family::kRevisions, schema::RevisionKey(dead));
  };
  if (change.previous && change.previous->main < target) remove(*change.previous);
  if (!change.deletion || id.main == target) return absl::OkStatus();
  remove(id);
  const std::string row = schema::LatestKey(record->key);
  CAIRN_ASSIGN_OR_RETURN(const std::optional<VersionInfo> latest, schema::LatestVersion(kv, nullptr, row));
  if (latest && latest->id == id) batch.Delete(Family::kIndex, row);
  return absl::OkStatus();
}

}  // namespace

absl::Status RemoveSomeRows(OrderedKv& kv, const StoreOptions& options, schema::Compaction& progress) {
  CAIRN_ASSERT(progress.done < progress.target, "removed up to {} of {}", progress.done, progress.target);
  const std::string from = schema::RevisionKey(progress.next);
  const std::string to = schema::RevisionKey({.main = Next(progress.target), .sub = 0});
  const auto cursor =
      kv.NewCursor(Family::kRevisions, {.lower = from, .upper = to, .cache = CacheUse::kBypass});
  const std::unique_ptr<WriteBatch> batch = kv.NewBatch();
  std::size_t changes = 0;
  std::size_t bytes = 0;
  for (cursor->Seek(from); cursor->Valid(); cursor->Next()) {
    CAIRN_ASSIGN_OR_RETURN(progress.next, schema::DecodeRevisionKey(cursor->key()));
    if (changes++ >= options.compaction_step || bytes >= options.compaction_step_bytes) break;
    bytes += cursor->value().size();
    CAIRN_RETURN_IF_ERROR(RemoveRowsOf(kv, progress.next, cursor->value(), progress.target, *batch));
    CAIRN_RETURN_IF_ERROR(WriteIfLarge(kv, *batch));
  }
  CAIRN_RETURN_IF_ERROR(cursor->status());
  if (!cursor->Valid()) progress.done = progress.target;
  batch->Put(Family::kMeta, schema::kCompactionRow, schema::EncodeCompaction(progress));
  return kv.Write(*batch);
}

}  // namespace cairn::kv
