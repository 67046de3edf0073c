#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <rocksdb/compaction_filter.h>
#include <rocksdb/db.h>
#include <rocksdb/listener.h>

#include <atomic>
#include <chrono>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "kv/store/table_files.h"

// TableFiles on RocksDB.
namespace cairn::kv {

// Gives each compaction the filter that its column family has at that moment. Thread-safe.
class TableFilters final : public rocksdb::CompactionFilterFactory {
 public:
  void Set(std::uint32_t family_id, TableFiles::Filter filter);

  [[nodiscard]] const char* Name() const override { return "TableFilters"; }
  std::unique_ptr<rocksdb::CompactionFilter> CreateCompactionFilter(
      const rocksdb::CompactionFilter::Context& context) override;

 private:
  absl::Mutex mu_;
  std::map<std::uint32_t, TableFiles::Filter> filters_ ABSL_GUARDED_BY(mu_);
};

// Knows when tables were last replaced. Thread-safe.
class TableChanges final : public rocksdb::EventListener {
 public:
  void Note() { last_ = Clock::now(); }
  // True once after the last change, when the reads that began before it have probably ended.
  [[nodiscard]] bool TakeIfSettled();

  void OnCompactionCompleted(rocksdb::DB* /*db*/, const rocksdb::CompactionJobInfo& /*info*/) override {
    Note();
  }

 private:
  using Clock = std::chrono::steady_clock;
  static constexpr Clock::time_point kNone = Clock::time_point::max();

  std::atomic<Clock::time_point> last_ = kNone;
};

// The checkpoints of one store whose directories still exist. Thread-safe.
class Checkpoints {
 public:
  void Add(const std::string& directory);
  // The names of the files that they link, as in TableFile.
  [[nodiscard]] std::set<std::string> Files();

 private:
  absl::Mutex mu_;
  std::vector<std::string> directories_ ABSL_GUARDED_BY(mu_);
};

// `kv` wraps `db`, which was opened with `filters` and `changes`. All arguments outlive the result.
std::unique_ptr<TableFiles> MakeRocksTables(OrderedKv& kv, rocksdb::DB& db,
                                            std::span<rocksdb::ColumnFamilyHandle* const> families,
                                            TableFilters& filters, TableChanges& changes,
                                            Checkpoints& checkpoints);

}  // namespace cairn::kv
