#pragma once

#include <rocksdb/db.h>
#include <rocksdb/version.h>

#include <memory>
#include <utility>

namespace cairn::kv {

// The last argument of DB::Open() and its variants: RocksDB 7 takes only a DB**, and 11 only a
// unique_ptr<DB>*.
#if ROCKSDB_MAJOR >= 10
using OpenedDb = std::unique_ptr<rocksdb::DB>;
#else
using OpenedDb = rocksdb::DB*;
#endif

[[nodiscard]] inline std::unique_ptr<rocksdb::DB> TakeDb(OpenedDb& opened) {
  return std::unique_ptr<rocksdb::DB>(std::exchange(opened, nullptr));
}

}  // namespace cairn::kv
