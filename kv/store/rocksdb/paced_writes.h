// Keeps RocksDB's flushes and merges from filling the disk's queue, where the Raft log's syncs would wait
// behind them. A network disk admits few requests and bytes a second, so a table that is written at once
// delays the log by tens or hundreds of milliseconds.
#pragma once

#include <rocksdb/file_system.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>

namespace cairn::kv {

inline constexpr std::uint64_t kSmallestPieceBytes = 256 << 10;  // What network disks count as one request.
inline constexpr std::uint64_t kLargestPieceBytes = 8 << 20;

// Waits for the file's earlier write-back, and starts that of its first `bytes`. With `await`, also waits for
// that. Returns the time that it took.
using WriteBack = std::function<std::chrono::microseconds(int file, std::uint64_t bytes, bool await)>;
std::chrono::microseconds SyncFileRange(int file, std::uint64_t bytes, bool await);

// Each file of the result reaches the disk in pieces while it is written, one piece at a time.
//
// A fixed size would use only a fraction of a disk with high latency. So a file's first piece measures the
// latency, and the others have what 125 MB/s transfer in that time. On a disk of that bandwidth, a piece then
// delays a sync by about one latency. A table that stalled writes are waiting for has the largest pieces.
std::shared_ptr<rocksdb::FileSystem> WithPacedWrites(const std::shared_ptr<rocksdb::FileSystem>& below,
                                                     WriteBack write_back = SyncFileRange);

}  // namespace cairn::kv
