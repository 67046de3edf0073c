#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/status.h>
#include <absl/synchronization/mutex.h>
#include <rocksdb/db.h>
#include <rocksdb/file_system.h>
#include <rocksdb/listener.h>
#include <rocksdb/version.h>

#include <cstddef>
#include <memory>
#include <set>
#include <span>
#include <string>

#include "kv/store/ordered_kv.h"

namespace cairn::kv {

// Before RocksDB 9.8, ingested files that overlap each other all go to level 0. Later versions choose a
// level, and need an IngestionGate.
inline constexpr bool kCanIngestAtLevelZero = ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR < 908;

// Keeps an ingestion apart from the end of any compaction.
//
// RocksDB chooses an ingested file's level from two lists of tables, and a compaction updates one before the
// other. In between, RocksDB may abort, or put the file below older rows. So a compaction is inside the gate
// from its begin to its completion, except while it merges tables, which is the only part that takes long.
// CompactFiles() reports no begin, so only the thread that ingests may call it. Thread-safe.
class IngestionGate final : public rocksdb::EventListener {
 public:
  // Calls `ingest` once no compaction is inside, and lets none enter meanwhile.
  rocksdb::Status Guard(absl::FunctionRef<rocksdb::Status()> ingest);

  void OnCompactionBegin(rocksdb::DB* db, const rocksdb::CompactionJobInfo& info) override;
  void OnSubcompactionBegin(const rocksdb::SubcompactionJobInfo& info) override;
  void OnSubcompactionCompleted(const rocksdb::SubcompactionJobInfo& info) override;
  void OnCompactionCompleted(rocksdb::DB* db, const rocksdb::CompactionJobInfo& info) override;

 private:
  void Enter(int job) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  absl::Mutex mu_;
  bool open_ ABSL_GUARDED_BY(mu_) = true;
  std::set<int> inside_ ABSL_GUARDED_BY(mu_);  // By job ID. A job has at most one subcompaction.
  std::set<int> merging_ ABSL_GUARDED_BY(mu_);
};

// Wraps `below` in the Env that a RocksDB needs for bulk writes.
std::unique_ptr<rocksdb::Env> NewEnvForBulkWrites(const std::shared_ptr<rocksdb::FileSystem>& below);

// Returns a bulk write that builds table files and ingests them, bypassing the memtables. Below
// `min_ingest_bytes` it writes a batch instead, to save the syncs. `kv` wraps `db`; both, `gate` and
// `families` must outlive the result.
std::unique_ptr<BulkWrite> MakeRocksBulkWrite(OrderedKv& kv, rocksdb::DB& db, IngestionGate& gate,
                                              std::span<rocksdb::ColumnFamilyHandle* const> families,
                                              std::size_t min_ingest_bytes);

// Removes the files of a bulk write that a crash interrupted. Call before the first write: they may be hard
// links to live tables and must not be overwritten.
absl::Status RemoveBulkFiles(const std::string& directory);

}  // namespace cairn::kv
