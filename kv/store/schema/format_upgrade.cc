#include "kv/store/schema/format_upgrade.h"

#include <fmt/format.h>

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "kv/store/background_write.h"
#include "kv/store/ordered_kv.h"
#include "kv/store/schema/schema.h"
#include "raft/base/probe.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

constexpr Revision kFirstFormatWithVersions{3};

// Moves old versions from `index` to `versions`. Leaves the last writes in `batch`.
absl::Status MoveOlderVersions(OrderedKv& kv, WriteBatch& batch) {
  const auto cursor =
      kv.NewCursor(Family::kIndex, {.lower = "", .upper = std::nullopt, .cache = CacheUse::kBypass});
  std::string scratch;
  for (cursor->Seek(""); cursor->Valid(); cursor->Next()) {
    CAIRN_ASSIGN_OR_RETURN(const std::string_view key, schema::UserKeyOf(cursor->key(), scratch));
    if (cursor->key() == schema::LatestKey(key)) continue;
    batch.Put(Family::kVersions, cursor->key(), cursor->value());
    batch.Delete(Family::kIndex, cursor->key());
    CAIRN_RETURN_IF_ERROR(WriteIfLarge(kv, batch));
  }
  return cursor->status();
}

}  // namespace

absl::Status UpgradeFormat(OrderedKv& kv) {
  CAIRN_ASSIGN_OR_RETURN(const Revision format,
                         schema::ReadMeta(kv, schema::kFormatRow, schema::DecodeRevision, Revision{0}));
  if (format.value() < schema::kOldestFormat || format.value() > schema::kNewestFormat) {
    return absl::FailedPreconditionError(fmt::format(
        "the store has format {} and this program knows formats {} to {}: start the version that wrote it",
        format, schema::kOldestFormat, schema::kNewestFormat));
  }
  CAIRN_ASSIGN_OR_RETURN(const auto interrupted, kv.Get(Family::kMeta, schema::kUpgradingRow));
  if (format.value() >= schema::kFormat && interrupted == nullptr) return absl::OkStatus();
  CAIRN_PROBE("store_of_an_older_format");
  const std::unique_ptr<WriteBatch> batch = kv.NewBatch();
  batch->Put(Family::kMeta, schema::kFormatRow, schema::EncodeRevision(Revision{schema::kFormat}));
  if (format >= kFirstFormatWithVersions && interrupted == nullptr) return kv.Write(*batch);
  batch->Put(Family::kMeta, schema::kUpgradingRow, {});
  CAIRN_RETURN_IF_ERROR(MoveOlderVersions(kv, *batch));
  CAIRN_RETURN_IF_ERROR(kv.Write(*batch));
  // Without this compaction, ranges would scan a tombstone for every moved row.
  std::atomic<bool> cancelled = false;
  CAIRN_RETURN_IF_ERROR(kv.CompactAll(cancelled));
  batch->Clear();
  batch->Delete(Family::kMeta, schema::kUpgradingRow);
  return kv.Write(*batch);
}

}  // namespace cairn::kv
