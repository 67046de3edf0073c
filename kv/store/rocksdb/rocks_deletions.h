#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <rocksdb/sst_partitioner.h>
#include <rocksdb/table_properties.h>

#include <memory>
#include <string>
#include <string_view>

// Compaction hooks that make deleting old rows cheap in an append-mostly column family (ADR 20).
namespace cairn::kv {

// A flush puts new rows and tombstones for old rows into one table. It spans the whole key space, so RocksDB
// would rewrite every level that it passes. This partitioner splits it after the last deleted key, and the
// new rows then descend by trivial moves. Thread-safe.
class DeletionFront final : public rocksdb::SstPartitionerFactory {
 public:
  // Records that `key` was deleted; the front never moves back. A wrong value affects only performance.
  void MoveTo(std::string_view key);

  [[nodiscard]] const char* Name() const override { return "DeletionFront"; }
  [[nodiscard]] std::unique_ptr<rocksdb::SstPartitioner> CreatePartitioner(
      const rocksdb::SstPartitioner::Context& context) const override;

 private:
  mutable absl::Mutex mu_;
  std::string front_ ABSL_GUARDED_BY(mu_);
};

// Marks tables with range tombstones for compaction down to the last level. RocksDB 7.8 scores them by their
// own small size and would never reclaim the deleted data.
std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> MakeRangeDeletionMarker();

}  // namespace cairn::kv
