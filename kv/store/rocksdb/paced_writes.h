// Keeps RocksDB's flushes and merges from filling the disk's queue, where the Raft log's syncs would wait
// behind them. A network disk admits few requests and bytes a second, so a table that is written at once
// delays the log by hundreds of milliseconds.
#pragma once

#include <rocksdb/file_system.h>

#include <chrono>
#include <cstddef>
#include <memory>

namespace cairn::kv {

// Decides how many bytes are written back at a time.
//
// One small piece at a time adapts to any disk without a setting, but on one with high latency it uses a
// fraction of the bandwidth. So the pieces grow while the writers wait for more than half of the time, and
// shrink again when they wait less. The store thus keeps up with any load that the disk can take.
class PieceSize {
 public:
  using Clock = std::chrono::steady_clock;
  static constexpr std::size_t kSmallest = 256 << 10;  // What network disks count as one request.
  static constexpr std::size_t kLargest = 8 << 20;

  [[nodiscard]] std::size_t bytes() const;
  // REQUIRES: the waits do not overlap, and come in order.
  void Waited(Clock::time_point from, Clock::time_point until);

 private:
  Clock::duration excess_{0};  // By how much the recent waits exceed half of the time.
  Clock::time_point last_;
};

// Files of the result reach the disk in pieces while they are written, and all of them together one piece at
// a time.
std::shared_ptr<rocksdb::FileSystem> WithPacedWrites(const std::shared_ptr<rocksdb::FileSystem>& below);

}  // namespace cairn::kv
