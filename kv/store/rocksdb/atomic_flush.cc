#include "kv/store/rocksdb/atomic_flush.h"

#include <rocksdb/version.h>

#include <chrono>
#include <cstdint>
#include <thread>

#include "raft/base/assert.h"

namespace cairn::kv {
namespace {

// Versions 9.10 and 11.8 compare each family's progress with the memtable ID of an arbitrary family, so
// Flush() can return as soon as an earlier flush ends. 7.8 keeps the IDs in order.
constexpr bool kFlushMayReturnEarly = ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR > 708;

std::uint64_t CountSealedMemtables(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family) {
  std::uint64_t count = 0;
  const bool known = db.GetIntProperty(family, rocksdb::DB::Properties::kNumImmutableMemTable, &count);
  CAIRN_ASSERT(known, "family {}", family->GetName());
  return count;
}

// Memtables are flushed oldest first. Writers may keep the count above zero, so this adds up its decreases.
rocksdb::Status AwaitSealedMemtables(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family) {
  const std::uint64_t awaited = CountSealedMemtables(db, family);
  for (std::uint64_t flushed = 0, previous = awaited; flushed < awaited;) {
    // An empty write returns the error of a failed flush.
    rocksdb::WriteBatch empty;
    rocksdb::WriteOptions options;
    options.disableWAL = true;
    options.no_slowdown = true;  // A stalled write would hide the decreases.
    if (rocksdb::Status status = db.Write(options, &empty); !status.ok() && !status.IsIncomplete())
      return status;
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
    const std::uint64_t count = CountSealedMemtables(db, family);
    if (count < previous) flushed += previous - count;
    previous = count;
  }
  return rocksdb::Status::OK();
}

}  // namespace

rocksdb::Status FlushAtomically(rocksdb::DB& db, const std::vector<rocksdb::ColumnFamilyHandle*>& families,
                                bool merges_are_stuck) {
  rocksdb::FlushOptions options;
  options.allow_write_stall = merges_are_stuck;
  // The option atomic_flush applies only to the families of one call.
  rocksdb::Status status = db.Flush(options, families);
  for (rocksdb::ColumnFamilyHandle* family : families) {
    if (kFlushMayReturnEarly && status.ok()) status = AwaitSealedMemtables(db, family);
  }
  return status;
}

}  // namespace cairn::kv
