#include "kv/store/rocks_kv.h"

#include <rocksdb/cache.h>
#include <rocksdb/db.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/memtablerep.h>
#include <rocksdb/options.h>
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/table.h>
#include <rocksdb/utilities/checkpoint.h>
#include <rocksdb/version.h>
#include <rocksdb/write_batch.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <limits>
#include <span>
#include <vector>

#include "kv/model/errors.h"
#include "kv/store/flush_gate.h"
#include "kv/store/rocks_bulk_write.h"
#include "kv/store/rocks_log.h"
#include "kv/store/rocks_status.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

// `versions` is the family that every RocksDB has. So all formats have the same families, and a program that
// is too old gets as far as saying so.
constexpr std::array<const char*, kFamilies> kNames = {"revisions", "index", "lease",  "auth",
                                                       "session",   "meta",  "default"};

// RocksDB reads so many keys together.
constexpr std::size_t kTogether = 32;
constexpr std::size_t kBytesTogether = 256 << 10;

rocksdb::Slice ToSlice(std::string_view bytes) { return {bytes.data(), bytes.size()}; }
std::string_view ToView(const rocksdb::Slice& slice) { return {slice.data(), slice.size()}; }

class RocksSnapshot final : public KvSnapshot {
 public:
  RocksSnapshot(rocksdb::DB& db, rocksdb::ReadTier tier)
      : db_(db), tier_(tier), snapshot_(db.GetSnapshot()) {}
  ~RocksSnapshot() override { db_.ReleaseSnapshot(snapshot_); }
  RocksSnapshot(const RocksSnapshot&) = delete;
  RocksSnapshot& operator=(const RocksSnapshot&) = delete;
  static bool IsInMemory(const KvSnapshot* snapshot) {
    return snapshot != nullptr &&
           static_cast<const RocksSnapshot&>(*snapshot).tier_ == rocksdb::kBlockCacheTier;
  }
  // What a read through `snapshot`, which may be null, sees, and how far it goes for that.
  static void Apply(const KvSnapshot* snapshot, rocksdb::ReadOptions& options) {
    if (snapshot == nullptr) return;
    const auto& self = static_cast<const RocksSnapshot&>(*snapshot);
    options.snapshot = self.snapshot_;
    options.read_tier = self.tier_;
  }

 private:
  rocksdb::DB& db_;
  const rocksdb::ReadTier tier_;
  const rocksdb::Snapshot* snapshot_;
};

// There are two ways to read and no other ReadOptions in this file. A range walks the whole order within
// bounds; a point is a Get, which may use the filters.
rocksdb::ReadOptions PointRead(const KvSnapshot* snapshot) {
  rocksdb::ReadOptions options;
  RocksSnapshot::Apply(snapshot, options);
  return options;
}
rocksdb::ReadOptions RangeRead(const KvSnapshot* snapshot, const rocksdb::Slice* lower,
                               const rocksdb::Slice* upper, CacheUse cache) {
  rocksdb::ReadOptions options;
  RocksSnapshot::Apply(snapshot, options);
  options.total_order_seek = true;
  // The code that merges them in forgets an error at the beginning of a file, and goes on without the rest of
  // that level (until RocksDB 8.7). It does so where there is no such deletion, too.
  options.ignore_range_deletions = true;
  options.iterate_lower_bound = lower;
  options.iterate_upper_bound = upper;
  options.fill_cache = cache == CacheUse::kFill;
  return options;
}

rocksdb::WriteOptions WithoutLog() {
  rocksdb::WriteOptions options;
  options.disableWAL = true;
  return options;
}

class RocksBatch final : public WriteBatch {
 public:
  explicit RocksBatch(const std::vector<rocksdb::ColumnFamilyHandle*>& families) : families_(families) {}

  void Put(Family family, std::string_view key, std::string_view value) override {
    Check(batch_.Put(Handle(family), ToSlice(key), ToSlice(value)));
  }
  void Delete(Family family, std::string_view key) override {
    Check(batch_.Delete(Handle(family), ToSlice(key)));
  }
  void DeleteRange(Family family, std::string_view from, std::string_view to) override {
    Check(batch_.DeleteRange(Handle(family), ToSlice(from), ToSlice(to)));
  }
  void Clear() override { batch_.Clear(); }
  [[nodiscard]] std::size_t bytes() const override { return batch_.GetDataSize(); }

  rocksdb::WriteBatch& batch() { return batch_; }

 private:
  rocksdb::ColumnFamilyHandle* Handle(Family family) { return families_[static_cast<std::size_t>(family)]; }
  static void Check(const rocksdb::Status& status) {
    CAIRN_ASSERT(status.ok(), "a batch in memory refused a step: {}", status.ToString());
  }

  const std::vector<rocksdb::ColumnFamilyHandle*>& families_;
  rocksdb::WriteBatch batch_;
};

class RocksValue final : public PinnedValue {
 public:
  rocksdb::PinnableSlice slice;
  [[nodiscard]] std::string_view bytes() const override { return ToView(slice); }
};

using OnDamage = std::function<void(const absl::Status&)>;

// Passes `status` on, and tells who wants to know if it is damage.
absl::Status Told(const OnDamage& on_damage, absl::Status status) {
  if (on_damage && absl::IsDataLoss(status)) on_damage(status);
  return status;
}

class RocksCursor final : public Cursor {
 public:
  RocksCursor(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family, CursorBounds bounds,
              const KvSnapshot* snapshot, const OnDamage& on_damage)
      : on_damage_(on_damage), bounds_(std::move(bounds)), lower_(bounds_.lower) {
    if (bounds_.upper) upper_ = *bounds_.upper;
    it_.reset(db.NewIterator(RangeRead(snapshot, &lower_, bounds_.upper ? &upper_ : nullptr, bounds_.cache),
                             family));
  }
  RocksCursor(const RocksCursor&) = delete;
  RocksCursor& operator=(const RocksCursor&) = delete;

  void Seek(std::string_view key) override { it_->Seek(ToSlice(key)); }
  void SeekForPrev(std::string_view key) override { it_->SeekForPrev(ToSlice(key)); }
  void Next() override { it_->Next(); }
  void Prev() override { it_->Prev(); }
  [[nodiscard]] bool Valid() const override { return it_->Valid(); }
  [[nodiscard]] std::string_view key() const override { return ToView(it_->key()); }
  [[nodiscard]] std::string_view value() const override { return ToView(it_->value()); }
  [[nodiscard]] absl::Status status() const override {
    return Told(on_damage_, ToStatus(it_->status(), "reading a range"));
  }

 private:
  const OnDamage& on_damage_;
  CursorBounds bounds_;
  rocksdb::Slice lower_;  // Into `bounds_`, and looked at by the iterator as long as it lives.
  rocksdb::Slice upper_;
  std::unique_ptr<rocksdb::Iterator> it_;
};

class RocksKv final : public OrderedKv {
 public:
  RocksKv(std::unique_ptr<rocksdb::DB> db, std::vector<rocksdb::ColumnFamilyHandle*> families,
          std::shared_ptr<FlushGate> gate, const StoreOptions& options)
      : db_(std::move(db)),
        families_(std::move(families)),
        gate_(std::move(gate)),
        on_damage_(options.on_damage),
        ingest_bytes_(options.ingest_bytes) {}
  ~RocksKv() override {
    for (rocksdb::ColumnFamilyHandle* family : families_) {
      if (!db_->DestroyColumnFamilyHandle(family).ok()) continue;  // It fails only for a null handle.
    }
    // Closing tells nothing that the flushes did not.
    const rocksdb::Status closed = db_->Close();
    static_cast<void>(closed);
  }
  RocksKv(const RocksKv&) = delete;
  RocksKv& operator=(const RocksKv&) = delete;

  std::unique_ptr<WriteBatch> NewBatch() override { return std::make_unique<RocksBatch>(families_); }

  absl::Status Write(WriteBatch& batch) override {
    const std::size_t bytes = batch.bytes();
    const auto admitted = gate_->AdmitWrite();
    CAIRN_RETURN_IF_ERROR(
        ToStatus(db_->Write(WithoutLog(), &static_cast<RocksBatch&>(batch).batch()), "writing a batch"));
    written_.fetch_add(bytes, std::memory_order_relaxed);
    return absl::OkStatus();
  }

  std::unique_ptr<BulkWrite> NewBulkWrite() override {
    return MakeRocksBulkWrite(*this, *db_, families_, ingest_bytes_);
  }

  absl::StatusOr<std::unique_ptr<PinnedValue>> Get(Family family, std::string_view key,
                                                   const KvSnapshot* snapshot) override {
    auto value = std::make_unique<RocksValue>();
    const rocksdb::Status status = db_->Get(PointRead(snapshot), Handle(family), ToSlice(key), &value->slice);
    if (status.IsNotFound()) return std::unique_ptr<PinnedValue>();
    CAIRN_RETURN_IF_ERROR(Told(on_damage_, ToStatus(status, "reading a key")));
    // That is what it says of a file that is not open (until RocksDB 9.1).
    if (value->slice.empty() && RocksSnapshot::IsInMemory(snapshot)) return errors::TooMuchForNow();
    return value;
  }

  absl::StatusOr<std::vector<std::unique_ptr<PinnedValue>>> GetAll(Family family,
                                                                   std::span<const std::string> keys,
                                                                   const KvSnapshot* snapshot,
                                                                   CacheUse cache) override {
    std::vector<std::unique_ptr<PinnedValue>> found;
    found.reserve(keys.size());
    if (RocksSnapshot::IsInMemory(snapshot)) {
      // MultiGet says that what is on the disk alone is there and empty (RocksDB 7.8).
      for (const std::string& key : keys) {
        CAIRN_ASSIGN_OR_RETURN(found.emplace_back(), Get(family, key, snapshot));
      }
      return found;
    }
    for (std::size_t from = 0; from < keys.size(); from += kTogether) {
      const std::span<const std::string> some = keys.subspan(from, std::min(kTogether, keys.size() - from));
      std::array<rocksdb::Slice, kTogether> slices;
      std::array<rocksdb::PinnableSlice, kTogether> values;
      std::array<rocksdb::Status, kTogether> statuses;
      std::ranges::transform(some, slices.begin(), ToSlice);
      rocksdb::ReadOptions options = PointRead(snapshot);
      options.fill_cache = cache == CacheUse::kFill;
      options.value_size_soft_limit = kBytesTogether;
      db_->MultiGet(options, Handle(family), some.size(), slices.data(), values.data(), statuses.data(),
                    /*sorted_input=*/true);
      for (std::size_t i = 0; i < some.size(); ++i) {
        found.emplace_back();
        if (statuses[i].IsNotFound() || statuses[i].IsAborted()) continue;  // Aborted: beyond the soft limit.
        CAIRN_RETURN_IF_ERROR(Told(on_damage_, ToStatus(statuses[i], "reading keys")));
        auto value = std::make_unique<RocksValue>();
        value->slice = std::move(values[i]);
        found.back() = std::move(value);
      }
    }
    return found;
  }

  std::unique_ptr<Cursor> NewCursor(Family family, CursorBounds bounds, const KvSnapshot* snapshot) override {
    return std::make_unique<RocksCursor>(*db_, Handle(family), std::move(bounds), snapshot, on_damage_);
  }

  std::unique_ptr<KvSnapshot> NewSnapshot() override {
    return std::make_unique<RocksSnapshot>(*db_, rocksdb::kReadAllTier);
  }
  std::unique_ptr<KvSnapshot> NewSnapshotInMemory() override {
    return std::make_unique<RocksSnapshot>(*db_, rocksdb::kBlockCacheTier);
  }

  absl::Status FlushAll() override {
    const std::uint64_t covered = written_.load(std::memory_order_relaxed);
    rocksdb::FlushOptions options;
    options.wait = true;
    const auto admitted = gate_->AdmitFlush();
    // All families in one call: that, with atomic_flush, is what makes them durable as of one point.
    CAIRN_RETURN_IF_ERROR(ToStatus(db_->Flush(options, families_), "flushing"));
    std::uint64_t flushed = flushed_.load(std::memory_order_relaxed);
    while (flushed < covered && !flushed_.compare_exchange_weak(flushed, covered)) {
    }
    return absl::OkStatus();
  }

  absl::Status Checkpoint(const std::string& directory) override {
    CAIRN_RETURN_IF_ERROR(FlushAll());
    rocksdb::Checkpoint* made = nullptr;
    CAIRN_RETURN_IF_ERROR(ToStatus(rocksdb::Checkpoint::Create(db_.get(), &made), "preparing a checkpoint"));
    const std::unique_ptr<rocksdb::Checkpoint> checkpoint(made);
    // The copy is that of the flush above, or a later one. A flush of its own might tear a batch (FlushGate).
    constexpr std::uint64_t kNeverFlush = std::numeric_limits<std::uint64_t>::max();
    return ToStatus(checkpoint->CreateCheckpoint(directory, kNeverFlush), "making a checkpoint");
  }

  absl::Status CompactAll(std::atomic<bool>& cancelled) override {
    rocksdb::CompactRangeOptions options;
    options.exclusive_manual_compaction = false;  // Flushes and what is due by itself go on meanwhile.
    options.canceled = &cancelled;
    options.allow_write_stall = true;  // Else it may wait for other compactions while the gate is closed.
    const auto fill = [this] { return db_->Delete(WithoutLog(), Handle(Family::kMeta), "no such row"); };
    for (rocksdb::ColumnFamilyHandle* family : families_) {
      if (cancelled.load()) return absl::OkStatus();
      // Not kForceOptimized: that ends at the first piece which has only files of its own making.
      using enum rocksdb::BottommostLevelCompaction;
      options.bottommost_level_compaction = family == Handle(Family::kRevisions) ? kForce : kSkip;
      const rocksdb::Status status =
          gate_->Guard(fill, [&] { return db_->CompactRange(options, family, nullptr, nullptr); });
      if (status.IsManualCompactionPaused()) return absl::OkStatus();  // Cancelled.
      CAIRN_RETURN_IF_ERROR(ToStatus(status, "compacting everything"));
    }
    return absl::OkStatus();
  }

  [[nodiscard]] std::vector<std::string> Tables() const override {
    std::vector<rocksdb::LiveFileMetaData> files;
    db_->GetLiveFilesMetaData(&files);
    std::vector<std::string> paths;
    for (const rocksdb::LiveFileMetaData& file : files) paths.push_back(file.db_path + file.name);
    return paths;
  }

  absl::Status CheckTable(const std::string& path) override {
    absl::Status status = CheckTableFile(path);
    if (status.ok()) return status;
    const std::vector<std::string> tables = Tables();
    return std::ranges::find(tables, path) == tables.end() ? absl::OkStatus() : status;
  }

  [[nodiscard]] std::uint64_t unflushed_bytes() const override {
    const std::uint64_t flushed = flushed_.load();  // First: it never passes the other.
    return written_.load() - flushed;
  }

  [[nodiscard]] std::uint64_t bytes_on_disk() const override {
    std::uint64_t sum = 0;
    for (rocksdb::ColumnFamilyHandle* family : families_) {
      std::uint64_t bytes = 0;
      if (db_->GetIntProperty(family, rocksdb::DB::Properties::kLiveSstFilesSize, &bytes)) sum += bytes;
    }
    return sum;
  }

 private:
  rocksdb::ColumnFamilyHandle* Handle(Family family) { return families_[static_cast<std::size_t>(family)]; }

  std::unique_ptr<rocksdb::DB> db_;
  std::vector<rocksdb::ColumnFamilyHandle*> families_;
  const std::shared_ptr<FlushGate> gate_;
  const OnDamage on_damage_;
  const std::size_t ingest_bytes_;
  std::atomic<std::uint64_t> written_{0};  // Bytes of all batches since opening.
  // Of them known durable; RocksDB may have flushed more by itself. Invariant: flushed_ <= written_.
  std::atomic<std::uint64_t> flushed_{0};
};

rocksdb::ColumnFamilyOptions FamilyOptions(Family family, const StoreOptions& options,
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
  result.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return result;
}

rocksdb::DBOptions Options(const StoreOptions& options, std::shared_ptr<FlushGate> gate) {
  static rocksdb::Env* const kEnv = NewEnvForBulkWrites(rocksdb::FileSystem::Default()).release();
  rocksdb::DBOptions result;
  result.env = kEnv;
  result.create_if_missing = true;
  result.create_missing_column_families = true;
  result.atomic_flush = true;
  result.listeners.push_back(std::move(gate));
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
  return result;
}

// Opens all families with `open(options, directory, descriptors, &handles, &db)`.
template <typename OpenDb>
absl::StatusOr<std::unique_ptr<OrderedKv>> Open(const std::string& directory, const StoreOptions& options,
                                                OpenDb&& open) {
  const std::shared_ptr<rocksdb::Cache> cache = rocksdb::NewLRUCache(options.block_cache_bytes);
  std::vector<rocksdb::ColumnFamilyDescriptor> descriptors;
  for (std::size_t i = 0; i < kFamilies; ++i) {
    descriptors.emplace_back(kNames[i], FamilyOptions(static_cast<Family>(i), options, cache));
  }
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  rocksdb::DB* opened = nullptr;
  const auto gate = std::make_shared<FlushGate>();
  const rocksdb::Status status = open(Options(options, gate), directory, descriptors, &handles, &opened);
  CAIRN_RETURN_IF_ERROR(ToStatus(status, fmt::format("opening {}", directory)));
  std::unique_ptr<rocksdb::DB> db(opened);
  return std::make_unique<RocksKv>(std::move(db), std::move(handles), gate, options);
}

}  // namespace

// Through a reader of its own: neither the cache nor whoever has the file open is disturbed.
absl::Status CheckTableFile(const std::string& path) {
  rocksdb::SstFileReader reader{rocksdb::Options()};
  rocksdb::Status status = reader.Open(path);
  if (status.ok()) status = reader.VerifyChecksum();
  return ToStatus(status, fmt::format("checking {}", path));
}

absl::StatusOr<std::unique_ptr<OrderedKv>> OpenRocksKv(const std::string& directory,
                                                       const StoreOptions& options) {
  const auto open = [](const auto&... arguments) { return rocksdb::DB::Open(arguments...); };
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<OrderedKv> kv, Open(directory, options, open));
  CAIRN_RETURN_IF_ERROR(RemoveBulkFiles(directory));
  return kv;
}

absl::StatusOr<std::unique_ptr<OrderedKv>> OpenRocksKvReadOnly(const std::string& directory,
                                                               const StoreOptions& options) {
  return Open(directory, options,
              [](const auto&... arguments) { return rocksdb::DB::OpenForReadOnly(arguments...); });
}

}  // namespace cairn::kv
