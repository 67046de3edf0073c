#pragma once

#include <rocksdb/listener.h>
#include <rocksdb/table_properties.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>

#include "kv/store/rocksdb/compaction_backlog.h"

namespace cairn::kv {

// Spreads the CPU time of flushes, merges and ingestions. At full speed, each takes a whole core for hundreds
// of milliseconds, during which requests wait for the others. So a thread that builds a table pauses after
// each half millisecond, and uses a quarter of a core.
//
// The pauses shrink as the work falls behind. They end once half a memtable has been written since the work
// arose, a second flush waits, or merges are overdue, all of which comes before RocksDB would stall writes.
// There are none while the store takes no writes, so they do not delay an applier that waits. Thread-safe.
class TablePacer final : public rocksdb::EventListener, public rocksdb::TablePropertiesCollectorFactory {
 public:
  using Sleep = std::function<void(std::chrono::nanoseconds)>;
  static void SleepFor(std::chrono::nanoseconds time);

  explicit TablePacer(std::shared_ptr<const CompactionBacklog> backlog, Sleep sleep = SleepFor);

  // `memtables` is the size of a write, divided by that of a memtable.
  void OnWritten(double memtables) { written_.fetch_add(memtables, std::memory_order_relaxed); }

  // The tables of one bulk write are one piece of work.
  void OnBulkWriteBegun() { bulk_write_at_ = written_.load(); }

  // The pause after each unit of CPU time. `behind` is what was written since the work arose, in memtables,
  // and `backlog` is CompactionBacklog::share().
  static double PauseFactor(double behind, double backlog);

  [[nodiscard]] const char* Name() const override { return "TablePacer"; }
  void OnMemTableSealed(const rocksdb::MemTableInfo& info) override;
  void OnFlushBegin(rocksdb::DB* /*db*/, const rocksdb::FlushJobInfo& /*info*/) override { flushing_ = true; }
  void OnFlushCompleted(rocksdb::DB* /*db*/, const rocksdb::FlushJobInfo& /*info*/) override {
    flushing_ = false;
  }
  // A collector is the only hook that RocksDB calls for each row of every table. This one stores nothing.
  rocksdb::TablePropertiesCollector* CreateTablePropertiesCollector(Context context) override;

 private:
  class Table;

  const std::shared_ptr<const CompactionBacklog> backlog_;
  const Sleep sleep_;
  std::atomic<double> written_{0};
  // `written_` when the work arose.
  std::atomic<double> flush_at_{0};
  std::atomic<double> bulk_write_at_{0};
  std::atomic<bool> flushing_{false};
};

}  // namespace cairn::kv
