#include "kv/store/rocksdb/compaction_backlog.h"

#include <absl/strings/numbers.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

namespace cairn::kv {
namespace {

double ShareOfAStall(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family) {
  using Properties = rocksdb::DB::Properties;
  const rocksdb::Options options = db.GetOptions(family);
  std::string text;
  int files = 0;
  std::uint64_t bytes = 0;
  const bool known = db.GetProperty(family, Properties::kNumFilesAtLevelPrefix + "0", &text) &&
                     absl::SimpleAtoi(text, &files) &&
                     db.GetIntProperty(family, Properties::kEstimatePendingCompactionBytes, &bytes);
  if (!known) return 0;
  return std::max(
      static_cast<double>(files) / options.level0_slowdown_writes_trigger,
      static_cast<double>(bytes) / static_cast<double>(options.soft_pending_compaction_bytes_limit));
}

}  // namespace

void CompactionBacklog::Watch(std::vector<rocksdb::ColumnFamilyHandle*> families) {
  absl::MutexLock lock(&mu_);
  families_ = std::move(families);
}

void CompactionBacklog::OnFlushCompleted(rocksdb::DB* db, const rocksdb::FlushJobInfo& /*info*/) {
  Measure(*db);
}

void CompactionBacklog::OnCompactionCompleted(rocksdb::DB* db, const rocksdb::CompactionJobInfo& /*info*/) {
  Measure(*db);
}

void CompactionBacklog::Measure(rocksdb::DB& db) {
  absl::MutexLock lock(&mu_);
  double share = 0;
  for (rocksdb::ColumnFamilyHandle* family : families_) share = std::max(share, ShareOfAStall(db, family));
  share_.store(share, std::memory_order_relaxed);
}

}  // namespace cairn::kv
