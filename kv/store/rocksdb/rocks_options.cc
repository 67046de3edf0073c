#include "kv/store/rocksdb/rocks_options.h"

#include <rocksdb/filter_policy.h>
#include <rocksdb/memtablerep.h>
#include <rocksdb/table.h>
#include <rocksdb/version.h>

#include <algorithm>
#include <atomic>

#include "kv/store/rocksdb/background_errors.h"
#include "kv/store/rocksdb/rocks_bulk_write.h"
#include "kv/store/rocksdb/rocks_log.h"
#include "kv/store/tiny_sizes.h"
#include "raft/base/sabotage.h"

namespace cairn::kv {
namespace {

std::atomic<rocksdb::Env*> env_for_tests = nullptr;

void ShrinkFamily(std::size_t table_bytes, rocksdb::ColumnFamilyOptions& family,
                  rocksdb::BlockBasedTableOptions& table) {
  family.write_buffer_size = table_bytes;
  family.target_file_size_base = table_bytes;
  family.max_bytes_for_level_base = 4 * table_bytes;
  family.max_bytes_for_level_multiplier = 3;
  family.max_compaction_bytes = 25 * table_bytes;
  table.block_size = table_bytes / 4;
}

}  // namespace

rocksdb::ColumnFamilyOptions FamilyOptions(Family family, const StoreOptions& options,
                                           const RocksHooks& hooks,
                                           const std::shared_ptr<rocksdb::Cache>& cache) {
  rocksdb::BlockBasedTableOptions table;
  table.block_cache = cache;
  table.format_version = 5;
  table.cache_index_and_filter_blocks = true;  // Else they would grow with the data, beside the cache.
  table.pin_l0_filter_and_index_blocks_in_cache = true;
  rocksdb::ColumnFamilyOptions result;
  result.write_buffer_size = std::max<std::size_t>(options.memtable_bytes / 8, 256 << 10);
  result.max_write_buffer_number = 3;
  result.level_compaction_dynamic_level_bytes = true;
  result.compression = rocksdb::kLZ4Compression;
  result.disable_auto_compactions = options.background_jobs == 0;
  if (family == Family::kRevisions) {
    // Written in order: files do not overlap and move down unread.
    result.write_buffer_size = options.memtable_bytes;
    result.target_file_size_base = 32 << 20;
    // The first two levels hold next to nothing: that is what a table with deletions is merged with.
    result.level0_file_num_compaction_trigger = 1;
    result.max_bytes_for_level_base = options.memtable_bytes;
    result.sst_partitioner_factory = hooks.front;
    result.table_properties_collector_factories = {MakeRangeDeletionMarker()};
    result.max_compaction_bytes = 128 << 20;  // What CompactAll() needs of a disk that may be nearly full.
    // For deleted rows that a reader still saw when they reached the lowest level: nothing else may come
    // there.
    result.periodic_compaction_seconds = 7ULL * 24 * 3600;
    table.block_size = 16 << 10;
    // Most reads want one record. Its keys share little, so a restart for each costs next to nothing.
    table.block_restart_interval = 1;
    table.data_block_index_type = rocksdb::BlockBasedTableOptions::kDataBlockBinaryAndHash;
  } else if (family == Family::kIndex) {
    result.write_buffer_size = options.memtable_bytes / 2;
    table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));  // Most new keys are answered by it.
    // Filters and block indexes stay with their files, two bytes a row: those of a large file are more than a
    // shard of the cache holds, and in pieces they make a look-up a third dearer.
    table.cache_index_and_filter_blocks = false;
    // Older files have pieces. RocksDB fetches a missing one from the disk even for a read that was told not
    // to.
    table.metadata_cache_options.partition_pinning = rocksdb::PinningTier::kAll;
    // Few keys that are looked for are in the memtable, and its skip list takes long to say so.
    result.memtable_whole_key_filtering = true;
    result.memtable_prefix_bloom_size_ratio = 0.02;
  } else if (family == Family::kVersions) {
    // Only reads of the past come here, by seeking: no filters, and nothing of it stays in memory.
    result.write_buffer_size = options.memtable_bytes / 2;
    result.target_file_size_base = 16 << 20;  // The index of a file's blocks fits into a shard of the cache.
    table.block_size = 8 << 10;
  } else if (family == Family::kSession) {
    // Written with every request of a session and read only on opening: it need not be in order before a
    // flush.
    result.memtable_factory = std::make_shared<rocksdb::VectorRepFactory>();
  }
  if (HasTinySizes(options)) ShrinkFamily(options.memtable_bytes, result, table);
  result.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return result;
}

rocksdb::Env& RocksEnv() {
  static rocksdb::Env* const kEnv = NewEnvForBulkWrites(rocksdb::FileSystem::Default()).release();
  rocksdb::Env* const injected = env_for_tests.load();
  return injected != nullptr ? *injected : *kEnv;
}

void SetRocksEnvForTests(rocksdb::Env* env) { env_for_tests.store(env); }

rocksdb::DBOptions DatabaseOptions(const StoreOptions& options, const RocksHooks& hooks) {
  rocksdb::DBOptions result;
  result.env = &RocksEnv();
  result.create_if_missing = true;
  result.create_missing_column_families = true;
  result.atomic_flush = true;
  result.listeners = {hooks.gate, hooks.debt};
  if (!Sabotaged("leave-background-errors-to-rocksdb")) {
    result.listeners.push_back(MakeBackgroundErrorHandler(hooks.debt, options.on_damage));
    result.max_bgerror_resume_count = 0;
  }
  result.allow_concurrent_memtable_write = false;  // Only skip lists can.
  result.max_background_jobs = std::max(options.background_jobs, 1);
  // Nothing is ingested behind. But without this RocksDB 7 rewrites every file that has reached the lowest
  // level, only to clear its sequence numbers, as soon as any reader lets go of a snapshot. Later it came to
  // mean more.
  result.allow_ingest_behind = ROCKSDB_MAJOR == 7;
  result.max_open_files = 512;
  result.avoid_unnecessary_blocking_io = true;  // Else the last reader of a file removes it, a poller too.
  result.bytes_per_sync = 1 << 20;  // Spreads the writing of a large file instead of ending it with a stall.
  // Else each file gets the room of a whole memtable, and giving back the rest holds up the log's syncs.
  result.allow_fallocate = false;
  result.info_log = MakeRocksLog(options.on_remark);
  result.max_manifest_file_size = 16 << 20;
  result.stats_dump_period_sec = 0;
  result.stats_persist_period_sec = 0;
  // Closing is not a flush: what is durable is what FlushAll() said, in a crash and in a test.
  result.avoid_flush_during_shutdown = true;
  if (HasTinySizes(options)) {
    result.max_open_files = 42;
    result.table_cache_numshardbits = 1;
    result.max_manifest_file_size = 64 * options.memtable_bytes;
  }
  return result;
}

}  // namespace cairn::kv
