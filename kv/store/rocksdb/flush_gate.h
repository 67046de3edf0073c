#pragma once

#include <rocksdb/listener.h>

#include <atomic>
#include <shared_mutex>
#include <thread>

namespace cairn::kv {

// Keeps the flush atomic with which RocksDB begins a compaction by hand. Version 7.8 chooses the families
// that are not empty and only then stops the writers: a batch in between is flushed in part (its pull request
// 11148). So writers wait here from before that choice until RocksDB holds them itself, which it tells by
// sealing a memtable. They wait neither for the flush nor for the compaction. Thread-safe.
class FlushGate final : public rocksdb::EventListener {
 public:
  // Held during every write.
  [[nodiscard]] std::shared_lock<std::shared_mutex> AdmitWrite() { return std::shared_lock(writes_); }
  // Held during every other flush, which might leave nothing to seal.
  [[nodiscard]] std::shared_lock<std::shared_mutex> AdmitFlush() { return std::shared_lock(flushes_); }

  // Calls `fill`, which has to leave something in a memtable, and then `compact`. Admits nobody until that
  // has sealed a memtable, or has returned.
  template <typename Fill, typename Compact>
  rocksdb::Status Guard(Fill&& fill, Compact&& compact) {
    flushes_.lock();  // First: writes go on while this waits for the disk.
    writes_.lock();
    rocksdb::Status status = fill();
    closed_by_ = std::this_thread::get_id();  // Only now: a write may seal a memtable, too.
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
