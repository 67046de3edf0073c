#include "kv/store/rocksdb/compaction_backlog.h"

#include <absl/strings/numbers.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

namespace cairn::kv {
namespace {

bool IsHalfWayToAStall(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family) {
  using Properties = rocksdb::DB::Properties;
  const rocksdb::Options options = db.GetOptions(family);
  std::string text;
  int files = 0;
  std::uint64_t bytes = 0;
  return db.GetProperty(family, Properties::kNumFilesAtLevelPrefix + "0", &text) &&
         absl::SimpleAtoi(text, &files) &&
         db.GetIntProperty(family, Properties::kEstimatePendingCompactionBytes, &bytes) &&
         (files >= options.level0_slowdown_writes_trigger / 2 ||
          bytes >= options.soft_pending_compaction_bytes_limit / 2);
}

}  // namespace

void CompactionBacklog::Watch(std::vector<rocksdb::ColumnFamilyHandle*> families) {
  absl::MutexLock lock(&mu_);
  families_ = std::move(families);
}

void CompactionBacklog::Measure(rocksdb::DB& db) {
  const auto lags = [&db](rocksdb::ColumnFamilyHandle* family) { return IsHalfWayToAStall(db, family); };
  absl::MutexLock lock(&mu_);
  high_.store(std::ranges::any_of(families_, lags), std::memory_order_relaxed);
}

}  // namespace cairn::kv
