#pragma once

#include <absl/status/status.h>
#include <rocksdb/db.h>
#include <rocksdb/file_system.h>

#include <cstddef>
#include <memory>
#include <span>
#include <string>

#include "kv/store/ordered_kv.h"

namespace cairn::kv {

// What a RocksDB that takes bulk writes has to be opened with; it does what `below` does.
std::unique_ptr<rocksdb::Env> NewEnvForBulkWrites(const std::shared_ptr<rocksdb::FileSystem>& below);

// Makes table files of the rows and has `db` ingest them, past its memtables. Fewer than `least_bytes` are
// not worth the syncs, and become a batch. `kv` is what stands before `db`; both and `families` outlive the
// result.
std::unique_ptr<BulkWrite> MakeRocksBulkWrite(OrderedKv& kv, rocksdb::DB& db,
                                              std::span<rocksdb::ColumnFamilyHandle* const> families,
                                              std::size_t least_bytes);

// Removes what a crash has left of one. Before the store in `directory` is written to: such a file may be a
// second name of one of its tables, and must not be written anew.
absl::Status RemoveBulkFiles(const std::string& directory);

}  // namespace cairn::kv
