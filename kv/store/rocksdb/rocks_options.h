#pragma once

#include <rocksdb/cache.h>
#include <rocksdb/options.h>

#include <memory>

#include "kv/store/options.h"
#include "kv/store/ordered_kv.h"
#include "kv/store/rocksdb/flush_gate.h"
#include "kv/store/rocksdb/rocks_debt.h"
#include "kv/store/rocksdb/rocks_deletions.h"

// What a store's RocksDB is opened with.
namespace cairn::kv {

// What of ours it calls. One set for each that is open.
struct RocksHooks {
  std::shared_ptr<FlushGate> gate = std::make_shared<FlushGate>();
  std::shared_ptr<DeletionFront> front = std::make_shared<DeletionFront>();
  std::shared_ptr<CompactionDebt> debt = std::make_shared<CompactionDebt>();
};

// What all stores of the process are opened with.
rocksdb::Env& RocksEnv();
// For fault injection; null restores the default. `env` has the file system of a NewEnvForBulkWrites() and
// outlives the stores that are opened with it.
void SetRocksEnvForTests(rocksdb::Env* env);

rocksdb::DBOptions DatabaseOptions(const StoreOptions& options, const RocksHooks& hooks);

// `cache`: of blocks, the same for all families.
rocksdb::ColumnFamilyOptions FamilyOptions(Family family, const StoreOptions& options,
                                           const RocksHooks& hooks,
                                           const std::shared_ptr<rocksdb::Cache>& cache);

}  // namespace cairn::kv
