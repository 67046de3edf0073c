// RocksDB options for a store.
#pragma once

#include <rocksdb/cache.h>
#include <rocksdb/env.h>
#include <rocksdb/options.h>

#include <functional>
#include <memory>
#include <string_view>

#include "kv/store/options.h"
#include "kv/store/ordered_kv.h"
#include "kv/store/rocksdb/atomic_flush.h"
#include "kv/store/rocksdb/compaction_backlog.h"
#include "kv/store/rocksdb/merge_space.h"
#include "kv/store/rocksdb/rocks_bulk_write.h"
#include "kv/store/rocksdb/rocks_tables.h"
#include "kv/store/rocksdb/table_pacer.h"

namespace cairn::kv {

// The callbacks registered with one RocksDB instance.
struct RocksHooks {
  std::shared_ptr<FlushGate> gate = std::make_shared<FlushGate>();
  std::shared_ptr<IngestionGate> ingestion = std::make_shared<IngestionGate>();
  std::shared_ptr<CompactionBacklog> backlog = std::make_shared<CompactionBacklog>();
  std::shared_ptr<MergeSpace> space = std::make_shared<MergeSpace>();
  std::shared_ptr<TableFilters> filters = std::make_shared<TableFilters>();
  std::shared_ptr<TableChanges> changes = std::make_shared<TableChanges>();
  std::shared_ptr<TablePacer> pacer = std::make_shared<TablePacer>(backlog);
};

// The Env shared by all stores of the process.
rocksdb::Env& RocksEnv();
// For fault injection; null restores the default. `env` has the file system of a NewEnvForBulkWrites() and
// outlives the stores that are opened with it.
void SetRocksEnvForTests(rocksdb::Env* env);

rocksdb::DBOptions RocksDbOptions(const StoreOptions& options, const RocksHooks& hooks);

// `cache` is the block cache shared by all column families.
rocksdb::ColumnFamilyOptions FamilyOptions(Family family, const StoreOptions& options,
                                           const RocksHooks& hooks,
                                           const std::shared_ptr<rocksdb::Cache>& cache);

// Returns a logger that replaces RocksDB's LOG file. Debian's build aborts if that file cannot grow, as on a
// full disk.
//
// `on_warning`, if set, receives each warning and error on any thread and must not block.
std::shared_ptr<rocksdb::Logger> MakeRocksLog(std::function<void(std::string_view warning)> on_warning);

}  // namespace cairn::kv
