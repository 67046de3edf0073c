#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <rocksdb/sst_partitioner.h>
#include <rocksdb/table_properties.h>

#include <memory>
#include <string>
#include <string_view>

// How deletions get to the old rows of a family that grows at its end (ADR 20).
namespace cairn::kv {

// A flush puts new rows and deletions into one table. That spans all there is, and RocksDB would rewrite
// every level that it passes. So its first compaction cuts it behind the deletions, and from there on the new
// rows move down unread. Thread-safe.
class DeletionFront final : public rocksdb::SstPartitionerFactory {
 public:
  // `key` is deleted; the front never moves back. Only a hint: a wrong one costs time.
  void MoveTo(std::string_view key);

  [[nodiscard]] const char* Name() const override { return "DeletionFront"; }
  [[nodiscard]] std::unique_ptr<rocksdb::SstPartitioner> CreatePartitioner(
      const rocksdb::SstPartitioner::Context& context) const override;

 private:
  mutable absl::Mutex mu_;
  std::string front_ ABSL_GUARDED_BY(mu_);
};

// Has each table that deletes a range compacted, down to the last level. RocksDB 7.8 weighs it by its own few
// bytes, so that it would never be worth it, and what it deletes would stay on the disk.
std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> MakeRangeDeletionMarker();

}  // namespace cairn::kv
