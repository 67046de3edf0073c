#include "kv/store/rocksdb/rocks_options.h"

#include <rocksdb/file_system.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/memtablerep.h>
#include <rocksdb/slice_transform.h>
#include <rocksdb/table.h>
#include <rocksdb/version.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdarg>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <string>
#include <utility>

#include "kv/store/rocksdb/paced_writes.h"
#include "kv/store/rocksdb/rocks_errors.h"
#include "kv/store/tiny_sizes.h"
#include "raft/base/files.h"

namespace cairn::kv {
namespace {

// Announces each path that RocksDB is about to create, replace or delete. RocksDB opens its files by path, so
// after a mount over the store they would be another store's.
class AnnouncingFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;

  [[nodiscard]] const char* Name() const override { return "AnnouncingFileSystem"; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    files::Announce(path);
    return target()->NewWritableFile(path, options, file, debug);
  }
  rocksdb::IOStatus RenameFile(const std::string& from, const std::string& to,
                               const rocksdb::IOOptions& options, rocksdb::IODebugContext* debug) override {
    files::Announce(to);
    return target()->RenameFile(from, to, options, debug);
  }
  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override {
    files::Announce(path);
    return target()->DeleteFile(path, options, debug);
  }
};

// Warnings of a healthy store: ingested files have no unique ID, closing cancels a compaction, and a
// checkpoint pauses file deletions that are already paused. A merge that waits for space would warn each
// second, and the member already reports its low disk.
bool IsRoutineWarning(std::string_view text) {
  return text.contains(kMergeWaitsForSpace) || text.contains("SST file opened without unique ID") ||
         text.contains("File Deletions ") || text.contains("Compaction error: Shutdown in progress");
}

class RocksLog final : public rocksdb::Logger {
 public:
  explicit RocksLog(std::function<void(std::string_view)> on_warning)
      : rocksdb::Logger(rocksdb::WARN_LEVEL), on_warning_(std::move(on_warning)) {}

  using rocksdb::Logger::Logv;
  void Logv(const rocksdb::InfoLogLevel level, const char* format, va_list values) override {
    if (level < GetInfoLogLevel() || !on_warning_) return;  // Also drops the startup dump of options.
    std::array<char, 1024> line{};                          // Longer lines are truncated.
    const int length = std::vsnprintf(line.data(), line.size(), format, values);
    if (length <= 0) return;
    std::string_view warning(line.data(),
                             std::min<std::size_t>(static_cast<std::size_t>(length), line.size() - 1));
    while (warning.ends_with('\n')) warning.remove_suffix(1);
    if (!IsRoutineWarning(warning)) on_warning_(warning);
  }

 private:
  const std::function<void(std::string_view)> on_warning_;
};

}  // namespace

std::shared_ptr<rocksdb::Logger> MakeRocksLog(std::function<void(std::string_view warning)> on_warning) {
  return std::make_shared<RocksLog>(std::move(on_warning));
}

namespace {

std::atomic<rocksdb::Env*> env_for_tests = nullptr;

// An append to the MANIFEST that a power loss has torn could not be told from damage. A new MANIFEST is
// synced before CURRENT names it.
void RewriteManifestAtEachChange(auto& options) {
  options.max_manifest_file_size = 1;
  // Later versions of RocksDB would raise that limit.
  if constexpr (requires { options.max_manifest_space_amp_pct; }) options.max_manifest_space_amp_pct = 0;
}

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
  table.cache_index_and_filter_blocks = true;  // Otherwise their memory would grow with the data.
  table.pin_l0_filter_and_index_blocks_in_cache = true;
  rocksdb::ColumnFamilyOptions result;
  result.write_buffer_size = std::max<std::size_t>(options.memtable_bytes / 8, 256 << 10);
  result.max_write_buffer_number = 3;
  result.num_levels = kLastLevel + 1;
  result.level_compaction_dynamic_level_bytes = true;
  result.compression = rocksdb::kLZ4Compression;
  result.table_properties_collector_factories = {hooks.pacer};
  result.disable_auto_compactions = options.background_jobs == 0;
  // A merge needs free space for its result, also on a low disk. These three keep each merge that small.
  result.max_compaction_bytes = options.merge_bytes;
  result.max_bytes_for_level_base = options.merge_bytes / 2;
  result.target_file_size_base = options.merge_bytes / 4;
  // Writes only slow down while merges lack space. Stopping them would also stop the deletions that free it.
  result.level0_stop_writes_trigger = 1 << 20;
  // A stopped write would hold up an ingestion, for which compactions wait at the IngestionGate.
  if (!kCanIngestAtLevelZero) result.hard_pending_compaction_bytes_limit = 0;
#if ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR >= 806
  // Otherwise each bottommost table is rewritten once, only to zero its sequence numbers.
  result.bottommost_file_compaction_delay = UINT32_MAX;
#endif
  if (family == Family::kRevisions) {
    // Keys are written in order, so files do not overlap and descend by trivial moves.
    result.write_buffer_size = options.memtable_bytes * options.flush_permille / 1000;
    // Keeps the first two levels small, because a table with tombstones is merged with them.
    result.level0_file_num_compaction_trigger = 1;
    result.max_bytes_for_level_base = options.memtable_bytes;
    result.ttl = 0;  // The compactor decides when a table is rewritten.
    table.block_size = 16 << 10;
    // Most reads are point reads. Prefix compression saves little, so a restart point per key is cheap.
    table.block_restart_interval = 1;
    table.data_block_index_type = rocksdb::BlockBasedTableOptions::kDataBlockBinaryAndHash;
  } else if (family == Family::kIndex) {
    result.write_buffer_size = options.memtable_bytes / 2;
    table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));  // Avoids reads for most new keys.
    // Filters and block indexes stay in memory, at two bytes per row. For a large file they exceed a cache
    // shard, and partitioning them makes lookups a third slower.
    table.cache_index_and_filter_blocks = false;
    // Older files are partitioned. RocksDB reads a missing partition from disk even in a cache-only read.
    table.metadata_cache_options.partition_pinning = rocksdb::PinningTier::kAll;
    // Most lookups miss the memtable, and a skip list miss is slow.
    result.memtable_whole_key_filtering = true;
    result.memtable_prefix_bloom_size_ratio = 0.02;
  } else if (family == Family::kVersions) {
    // Only historical reads use it, by seeking, so it has no filters and pins no memory.
    result.write_buffer_size = options.memtable_bytes / 2;
    result.target_file_size_base =
        options.merge_bytes / 8;  // A file's block index must fit in a cache shard.
    table.block_size = 8 << 10;
    // Each small file of the write-behind spans all keys, so every few of them rewrite the whole first level.
    result.max_bytes_for_level_base = options.merge_bytes / 4;
    result.max_bytes_for_level_multiplier = 5;
  } else if (family == Family::kLease) {
    // Mass expiry deletes both kinds of rows in ascending order.
    result.memtable_insert_with_hint_prefix_extractor.reset(rocksdb::NewFixedPrefixTransform(1));
  } else if (family == Family::kSession) {
    // Written by every session request but read only on opening, so the memtable need not be sorted.
    result.memtable_factory = std::make_shared<rocksdb::VectorRepFactory>();
  }
  if (family == Family::kRevisions || family == Family::kVersions) {
    result.compaction_filter_factory = hooks.filters;
    result.periodic_compaction_seconds = 0;  // A filter would turn them on.
  }
  if (kCanIngestAtLevelZero && (family == Family::kIndex || family == Family::kVersions)) {
    // Each ingestion adds a second file of one row.
    result.level0_file_num_compaction_trigger *= 2;
    result.level0_slowdown_writes_trigger *= 2;
  }
  if (HasTinySizes(options)) ShrinkFamily(options.memtable_bytes, result, table);
  result.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return result;
}

rocksdb::Env& RocksEnv() {
  static rocksdb::Env* const kEnv =
      NewEnvForBulkWrites(WithPacedWrites(WithSpaceChecks(
                              std::make_shared<AnnouncingFileSystem>(rocksdb::FileSystem::Default()))))
          .release();
  rocksdb::Env* const injected = env_for_tests.load();
  return injected != nullptr ? *injected : *kEnv;
}

void SetRocksEnvForTests(rocksdb::Env* env) { env_for_tests.store(env); }

rocksdb::DBOptions RocksDbOptions(const StoreOptions& options, const RocksHooks& hooks) {
  rocksdb::DBOptions result;
  result.env = &RocksEnv();
  result.create_if_missing = true;
  result.create_missing_column_families = true;
  result.atomic_flush = true;
  result.listeners = {hooks.gate, hooks.backlog, hooks.space, hooks.changes, hooks.pacer};
  if (!kCanIngestAtLevelZero) result.listeners.push_back(hooks.ingestion);
  result.listeners.push_back(MakeBackgroundErrorHandler(options.on_damage));
  result.max_bgerror_resume_count = 0;
  result.allow_concurrent_memtable_write = false;  // Only skip list memtables support it.
  result.max_background_jobs = std::max(options.background_jobs, 1);
  // cairn never ingests behind. In RocksDB 7 the option stands in for bottommost_file_compaction_delay. In
  // later versions it has further effects.
  result.allow_ingest_behind = ROCKSDB_MAJOR == 7;
  result.max_open_files = 512;
  result.avoid_unnecessary_blocking_io = true;  // Otherwise a poller might have to delete a file.
  // Preallocation reserves a memtable's size per file, and freeing the excess delays the Raft log's syncs.
  result.allow_fallocate = false;
  result.info_log = MakeRocksLog(options.on_warning);
  RewriteManifestAtEachChange(result);
  result.stats_dump_period_sec = 0;
  result.stats_persist_period_sec = 0;
  // Only FlushAll() promises durability, so closing behaves like a crash, in tests too.
  result.avoid_flush_during_shutdown = true;
  if (HasTinySizes(options)) {
    result.max_open_files = 42;
    result.table_cache_numshardbits = 1;
  }
  return result;
}

}  // namespace cairn::kv
