#pragma once

#include <rocksdb/cache.h>
#include <rocksdb/options.h>

#include <memory>

#include "kv/store/options.h"
#include "kv/store/ordered_kv.h"
#include "kv/store/rocksdb/compaction_backlog.h"
#include "kv/store/rocksdb/flush_gate.h"
#include "kv/store/rocksdb/rocks_tables.h"

// RocksDB options for a store.
namespace cairn::kv {

// The callbacks registered with one RocksDB instance.
struct RocksHooks {
  std::shared_ptr<FlushGate> gate = std::make_shared<FlushGate>();
  std::shared_ptr<CompactionBacklog> backlog = std::make_shared<CompactionBacklog>();
  std::shared_ptr<TableFilters> filters = std::make_shared<TableFilters>();
};

// The Env shared by all stores of the process.
rocksdb::Env& RocksEnv();
// For fault injection; null restores the default. `env` has the file system of a NewEnvForBulkWrites() and
// outlives the stores that are opened with it.
void SetRocksEnvForTests(rocksdb::Env* env);

rocksdb::DBOptions DatabaseOptions(const StoreOptions& options, const RocksHooks& hooks);

// `cache` is the block cache shared by all column families.
rocksdb::ColumnFamilyOptions FamilyOptions(Family family, const StoreOptions& options,
                                           const RocksHooks& hooks,
                                           const std::shared_ptr<rocksdb::Cache>& cache);

}  // namespace cairn::kv
