#pragma once

#include <rocksdb/db.h>
#include <rocksdb/listener.h>

#include <atomic>
#include <shared_mutex>
#include <thread>
#include <vector>

namespace cairn::kv {

// Makes all earlier writes durable, as of one point in all `families`. Writers may continue.
// It first waits for the merges that a further table would make overdue, unless `merges_are_stuck`.
rocksdb::Status FlushAtomically(rocksdb::DB& db, const std::vector<rocksdb::ColumnFamilyHandle*>& families,
                                bool merges_are_stuck = false);

// Keeps the flush at the start of a manual compaction atomic. RocksDB 7.8 picks the non-empty column families
// before it stops writers, so a batch in between is flushed partially (RocksDB pull request 11148). The gate
// blocks writers from before that choice until RocksDB seals a memtable, at which point it blocks them
// itself. Writers wait for neither the flush nor the compaction. Thread-safe.
class FlushGate final : public rocksdb::EventListener {
 public:
  // Held during every write.
  [[nodiscard]] std::shared_lock<std::shared_mutex> AdmitWrite() { return std::shared_lock(writes_); }
  // Held during every other flush, which might leave nothing to seal.
  [[nodiscard]] std::shared_lock<std::shared_mutex> AdmitFlush() { return std::shared_lock(flushes_); }

  // Calls `fill`, which must make a memtable non-empty, then `compact`. Blocks writes and flushes until
  // `compact` seals a memtable or returns.
  template <typename Fill, typename Compact>
  rocksdb::Status Guard(Fill&& fill, Compact&& compact) {
    flushes_.lock();  // First, so that writes continue while a flush finishes.
    writes_.lock();
    rocksdb::Status status = fill();
    closed_by_ = std::this_thread::get_id();  // After `fill`, whose write may also seal a memtable.
    if (status.ok()) status = compact();
    OpenIfClosedHere();
    return status;
  }

  void OnMemTableSealed(const rocksdb::MemTableInfo& /*info*/) override { OpenIfClosedHere(); }

 private:
  void OpenIfClosedHere() {
    if (closed_by_.load() != std::this_thread::get_id()) return;
    closed_by_ = std::thread::id();
    writes_.unlock();
    flushes_.unlock();
  }

  std::shared_mutex flushes_;
  std::shared_mutex writes_;
  std::atomic<std::thread::id> closed_by_;
};

}  // namespace cairn::kv
