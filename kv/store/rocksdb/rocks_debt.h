#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <rocksdb/db.h>
#include <rocksdb/listener.h>

#include <atomic>
#include <vector>

namespace cairn::kv {

// Tells when RocksDB's compactions are half-way to where it stalls writes. Its own threads look, whenever
// they have ended a job: asking takes a lock that is sometimes held across I/O. Thread-safe.
class CompactionDebt final : public rocksdb::EventListener {
 public:
  // These from now on; they live until the next call.
  void Watch(std::vector<rocksdb::ColumnFamilyHandle*> families);

  // Never waits.
  [[nodiscard]] bool high() const { return high_.load(std::memory_order_relaxed); }

  void OnFlushCompleted(rocksdb::DB* db, const rocksdb::FlushJobInfo& /*info*/) override { Measure(*db); }
  void OnCompactionCompleted(rocksdb::DB* db, const rocksdb::CompactionJobInfo& /*info*/) override {
    Measure(*db);
  }

 private:
  void Measure(rocksdb::DB& db);

  absl::Mutex mu_;
  std::vector<rocksdb::ColumnFamilyHandle*> families_ ABSL_GUARDED_BY(mu_);
  std::atomic<bool> high_{false};
};

}  // namespace cairn::kv
