#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <rocksdb/db.h>
#include <rocksdb/listener.h>

#include <atomic>
#include <vector>

namespace cairn::kv {

// Reports how close RocksDB's compaction backlog is to a write stall. It is measured on RocksDB's threads
// after each job, because the query takes a lock that may be held across I/O. Thread-safe.
class CompactionBacklog final : public rocksdb::EventListener {
 public:
  // Sets the column families to measure. They must stay valid until the next call.
  void Watch(std::vector<rocksdb::ColumnFamilyHandle*> families);

  // Of the backlog at which RocksDB stalls writes. Never waits.
  [[nodiscard]] double share() const { return share_.load(std::memory_order_relaxed); }
  // Writes are throttled while it is high.
  [[nodiscard]] bool high() const { return share() >= 0.5; }

  void OnFlushCompleted(rocksdb::DB* db, const rocksdb::FlushJobInfo& info) override;
  void OnCompactionCompleted(rocksdb::DB* db, const rocksdb::CompactionJobInfo& info) override;

 private:
  void Measure(rocksdb::DB& db);

  absl::Mutex mu_;
  std::vector<rocksdb::ColumnFamilyHandle*> families_ ABSL_GUARDED_BY(mu_);
  std::atomic<double> share_{0};
};

}  // namespace cairn::kv
