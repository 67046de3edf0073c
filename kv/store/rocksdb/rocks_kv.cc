#include "kv/store/rocksdb/rocks_kv.h"

#include <fmt/format.h>
#include <rocksdb/cache.h>
#include <rocksdb/db.h>
#include <rocksdb/options.h>
#include <rocksdb/perf_context.h>
#include <rocksdb/perf_level.h>
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/utilities/checkpoint.h>
#include <rocksdb/write_batch.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <limits>
#include <span>
#include <vector>

#include "kv/model/errors.h"
#include "kv/store/rocksdb/atomic_flush.h"
#include "kv/store/rocksdb/open_db.h"
#include "kv/store/rocksdb/rocks_bulk_write.h"
#include "kv/store/rocksdb/rocks_directory.h"
#include "kv/store/rocksdb/rocks_errors.h"
#include "kv/store/rocksdb/rocks_options.h"
#include "kv/store/tiny_sizes.h"
#include "raft/base/assert.h"
#include "raft/base/space_need.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

// `versions` uses the default column family. All formats thus have the same column families, and an old
// binary can open the store far enough to report the format mismatch.
// Family::kStamps is `auth`, which earlier releases open but never use. They would reject a new name.
constexpr std::array<const char*, kFamilies> kNames = {"revisions", "index", "lease",  "auth",
                                                       "session",   "meta",  "default"};

// RocksDB's internal MultiGet batch size.
constexpr std::size_t kMultiGetKeys = 32;
constexpr std::size_t kMultiGetBytes = 256 << 10;

rocksdb::Slice ToSlice(std::string_view bytes) { return {bytes.data(), bytes.size()}; }
std::string_view ToView(const rocksdb::Slice& slice) { return {slice.data(), slice.size()}; }

// A function of its own, so that tests/tsan.supp can name exactly this call.
void ReturnSnapshotToRocksDb(rocksdb::DB& db, const rocksdb::Snapshot* snapshot) {
  db.ReleaseSnapshot(snapshot);
}

class RocksSnapshot final : public KvSnapshot {
 public:
  RocksSnapshot(rocksdb::DB& db, rocksdb::ReadTier tier)
      : db_(db), tier_(tier), snapshot_(db.GetSnapshot()) {}
  ~RocksSnapshot() override { ReturnSnapshotToRocksDb(db_, snapshot_); }
  RocksSnapshot(const RocksSnapshot&) = delete;
  RocksSnapshot& operator=(const RocksSnapshot&) = delete;
  static bool IsInMemory(const KvSnapshot* snapshot) {
    return snapshot != nullptr &&
           static_cast<const RocksSnapshot&>(*snapshot).tier_ == rocksdb::kBlockCacheTier;
  }
  // Sets the snapshot and read tier in `options`. `snapshot` may be null.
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

// All ReadOptions in this file come from these two functions. Point reads may use filters; range reads use
// total order within bounds.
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
  // Before RocksDB 8.7, the code that merges range tombstones drops an error at the start of a file and skips
  // the rest of that level, even if there are no such tombstones.
  options.ignore_range_deletions = true;
  options.iterate_lower_bound = lower;
  options.iterate_upper_bound = upper;
  options.fill_cache = cache == CacheUse::kFill;
  return options;
}

rocksdb::WriteOptions WithoutWal() {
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
  void Clear() override { batch_.Clear(); }
  [[nodiscard]] std::size_t bytes() const override { return batch_.GetDataSize(); }

  rocksdb::WriteBatch& batch() { return batch_; }

 private:
  rocksdb::ColumnFamilyHandle* Handle(Family family) { return families_[static_cast<std::size_t>(family)]; }
  static void Check(const rocksdb::Status& status) {
    CAIRN_ASSERT(status.ok(), "adding to a write batch failed: {}", status.ToString());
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

// Returns `status`, after passing it to `on_damage` if it is DataLoss.
absl::Status ReportIfDamaged(const OnDamage& on_damage, absl::Status status) {
  if (on_damage && absl::IsDataLoss(status)) on_damage(status);
  return status;
}

class RocksCursor final : public Cursor {
 public:
  RocksCursor(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family, CursorBounds bounds,
              const KvSnapshot* snapshot, const OnDamage& on_damage,
              std::optional<std::uint64_t> max_skipped = std::nullopt)
      : on_damage_(on_damage), bounds_(std::move(bounds)), lower_(bounds_.lower) {
    if (bounds_.upper) upper_ = *bounds_.upper;
    rocksdb::ReadOptions options =
        RangeRead(snapshot, &lower_, bounds_.upper ? &upper_ : nullptr, bounds_.cache);
    if (max_skipped) options.max_skippable_internal_keys = *max_skipped;
    it_.reset(db.NewIterator(options, family));
  }
  RocksCursor(const RocksCursor&) = delete;
  RocksCursor& operator=(const RocksCursor&) = delete;

  void Seek(std::string_view key) override {
    CountingTombstones([&] { it_->Seek(ToSlice(key)); });
  }
  void SeekForPrev(std::string_view key) override { it_->SeekForPrev(ToSlice(key)); }
  void Next() override {
    CountingTombstones([&] { it_->Next(); });
  }
  void Prev() override { it_->Prev(); }
  [[nodiscard]] bool Valid() const override { return it_->Valid(); }
  [[nodiscard]] std::string_view key() const override { return ToView(it_->key()); }
  [[nodiscard]] std::string_view value() const override { return ToView(it_->value()); }
  [[nodiscard]] absl::Status status() const override {
    return ReportIfDamaged(on_damage_, ToStatus(it_->status(), "reading a range"));
  }

  [[nodiscard]] std::uint64_t skipped_tombstones() const override { return tombstones_.value_or(0); }

  void CountTombstones() {
    if (rocksdb::GetPerfLevel() < rocksdb::kEnableCount) rocksdb::SetPerfLevel(rocksdb::kEnableCount);
    tombstones_ = 0;
  }
  // The last key skipped, if the move stopped at `max_skipped`.
  [[nodiscard]] std::optional<std::string> StoppedAt() const {
    std::string key;
    if (it_->status().IsIncomplete() && it_->GetProperty("rocksdb.iterator.internal-key", &key).ok())
      return key;
    return std::nullopt;
  }

 private:
  // RocksDB counts for each thread, and a cursor may change threads between moves.
  void CountingTombstones(const auto& move) {
    if (!tombstones_) return move();
    const std::uint64_t& skipped = rocksdb::get_perf_context()->internal_delete_skipped_count;
    const std::uint64_t before = skipped;
    move();
    *tombstones_ += skipped - before;
  }

  std::optional<std::uint64_t> tombstones_;
  const OnDamage& on_damage_;
  CursorBounds bounds_;
  rocksdb::Slice lower_;  // Points into `bounds_`; must outlive the iterator.
  rocksdb::Slice upper_;
  std::unique_ptr<rocksdb::Iterator> it_;
};

// Includes deleted keys. Empty if the family has no tables.
std::string LastFlushedKey(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family) {
  rocksdb::ColumnFamilyMetaData all;
  db.GetColumnFamilyMetaData(family, &all);
  std::string last;
  for (const rocksdb::LevelMetaData& level : all.levels) {
    for (const rocksdb::SstFileMetaData& table : level.files) last = std::max(last, table.largestkey);
  }
  return last;
}

class RocksKv final : public OrderedKv {
 public:
  RocksKv(std::unique_ptr<rocksdb::DB> db, std::vector<rocksdb::ColumnFamilyHandle*> families,
          RocksHooks hooks, const StoreOptions& options)
      : db_(std::move(db)),
        families_(std::move(families)),
        hooks_(std::move(hooks)),
        on_damage_(options.on_damage),
        ingest_bytes_(options.ingest_bytes),
        memtable_bytes_(static_cast<double>(options.memtable_bytes)) {
    hooks_.backlog->Watch(families_);
  }
  ~RocksKv() override {
    hooks_.backlog->Watch({});
    for (rocksdb::ColumnFamilyHandle* family : families_) {
      if (!db_->DestroyColumnFamilyHandle(family).ok()) continue;  // Only a null handle fails.
    }
    // Durability depends only on the flushes, so a close error is ignored.
    const rocksdb::Status closed = db_->Close();
    static_cast<void>(closed);
  }
  RocksKv(const RocksKv&) = delete;
  RocksKv& operator=(const RocksKv&) = delete;

  std::unique_ptr<WriteBatch> NewBatch() override { return std::make_unique<RocksBatch>(families_); }

  absl::Status Write(WriteBatch& batch) override {
    const std::size_t bytes = batch.bytes();
    auto& ours = static_cast<RocksBatch&>(batch);
    const auto admitted = hooks_.gate->AdmitWrite();
    CAIRN_RETURN_IF_ERROR(ToStatus(db_->Write(WithoutWal(), &ours.batch()), "writing a batch"));
    written_.fetch_add(bytes, std::memory_order_relaxed);
    hooks_.pacer->OnWritten(static_cast<double>(bytes) / memtable_bytes_);
    return absl::OkStatus();
  }

  std::unique_ptr<BulkWrite> NewBulkWrite() override {
    hooks_.pacer->OnBulkWriteBegun();
    return MakeRocksBulkWrite(*this, *db_, *hooks_.ingestion, families_, ingest_bytes_);
  }

  TableFiles& files() override { return *files_; }

  absl::StatusOr<std::unique_ptr<PinnedValue>> Get(Family family, std::string_view key,
                                                   const KvSnapshot* snapshot) override {
    auto value = std::make_unique<RocksValue>();
    const rocksdb::Status status = db_->Get(PointRead(snapshot), Handle(family), ToSlice(key), &value->slice);
    if (status.IsNotFound()) return std::unique_ptr<PinnedValue>();
    CAIRN_RETURN_IF_ERROR(ReportIfDamaged(on_damage_, ToStatus(status, "reading a key")));
    // Before RocksDB 9.1, a cache-only read returns an empty value if the file is not open.
    if (value->slice.empty() && RocksSnapshot::IsInMemory(snapshot)) {
      return errors::WouldBlock();
    }
    return value;
  }

  absl::StatusOr<std::vector<std::unique_ptr<PinnedValue>>> MultiGet(Family family,
                                                                     std::span<const std::string> keys,
                                                                     const KvSnapshot* snapshot,
                                                                     CacheUse cache) override {
    std::vector<std::unique_ptr<PinnedValue>> found;
    found.reserve(keys.size());
    if (RocksSnapshot::IsInMemory(snapshot)) {
      // In RocksDB 7.8, a cache-only MultiGet returns uncached values as empty.
      for (const std::string& key : keys) {
        CAIRN_ASSIGN_OR_RETURN(found.emplace_back(), Get(family, key, snapshot));
      }
      return found;
    }
    for (std::size_t from = 0; from < keys.size(); from += kMultiGetKeys) {
      const std::span<const std::string> some =
          keys.subspan(from, std::min(kMultiGetKeys, keys.size() - from));
      std::array<rocksdb::Slice, kMultiGetKeys> slices;
      std::array<rocksdb::PinnableSlice, kMultiGetKeys> values;
      std::array<rocksdb::Status, kMultiGetKeys> statuses;
      std::ranges::transform(some, slices.begin(), ToSlice);
      rocksdb::ReadOptions options = PointRead(snapshot);
      options.fill_cache = cache == CacheUse::kFill;
      options.value_size_soft_limit = kMultiGetBytes;
      db_->MultiGet(options, Handle(family), some.size(), slices.data(), values.data(), statuses.data(),
                    /*sorted_input=*/true);
      for (std::size_t i = 0; i < some.size(); ++i) {
        found.emplace_back();
        if (statuses[i].IsNotFound() || statuses[i].IsAborted()) continue;  // Aborted: beyond the soft limit.
        CAIRN_RETURN_IF_ERROR(ReportIfDamaged(on_damage_, ToStatus(statuses[i], "reading keys")));
        auto value = std::make_unique<RocksValue>();
        value->slice = std::move(values[i]);
        found.back() = std::move(value);
      }
    }
    return found;
  }

  std::unique_ptr<Cursor> NewCursor(Family family, CursorBounds bounds, const KvSnapshot* snapshot) override {
    auto cursor =
        std::make_unique<RocksCursor>(*db_, Handle(family), std::move(bounds), snapshot, on_damage_);
    if (family == Family::kIndex) cursor->CountTombstones();
    return cursor;
  }

  absl::StatusOr<std::optional<std::string>> PartialSeek(Family family, const CursorBounds& bounds) override {
    constexpr std::uint64_t kMaxSkipped = 64;  // Tombstones and the versions that they hide.
    RocksCursor cursor(*db_, Handle(family), bounds, nullptr, on_damage_, kMaxSkipped);
    cursor.Seek(bounds.lower);
    if (cursor.Valid()) return std::string(cursor.key());
    if (std::optional<std::string> stopped = cursor.StoppedAt()) {
      if (*stopped > bounds.lower) return stopped;
      return OrderedKv::PartialSeek(family, bounds);  // Only a full seek tells whether that row exists.
    }
    CAIRN_RETURN_IF_ERROR(cursor.status());
    return std::nullopt;
  }

  std::unique_ptr<KvSnapshot> NewSnapshot() override {
    return std::make_unique<RocksSnapshot>(*db_, rocksdb::kReadAllTier);
  }
  std::unique_ptr<KvSnapshot> NewSnapshotInMemory() override {
    return std::make_unique<RocksSnapshot>(*db_, rocksdb::kBlockCacheTier);
  }

  absl::Status FlushAll() override {
    const std::uint64_t covered = written_.load(std::memory_order_relaxed);
    const auto admitted = hooks_.gate->AdmitFlush();
    // A wait for overdue merges would never end if they then lack space.
    const bool may_be_stuck = hooks_.space->lacks_space() || has_compaction_backlog();
    CAIRN_RETURN_IF_ERROR(ToStatus(FlushAtomically(*db_, families_, may_be_stuck), "flushing"));
    flushes_.fetch_add(1, std::memory_order_relaxed);
    if (!marked_.load() && bytes_on_disk() > 0)
      marked_.store(MarkInitialized(*db_->GetEnv(), db_->GetName()));
    std::uint64_t flushed = flushed_.load(std::memory_order_relaxed);
    while (flushed < covered && !flushed_.compare_exchange_weak(flushed, covered)) {
    }
    return absl::OkStatus();
  }

  absl::Status Checkpoint(const std::string& directory) override {
    CAIRN_RETURN_IF_ERROR(FlushAll());
    const files::ScopedNeed need(files::Need::kUrgent);
    rocksdb::Checkpoint* made = nullptr;
    CAIRN_RETURN_IF_ERROR(ToStatus(rocksdb::Checkpoint::Create(db_.get(), &made), "preparing a checkpoint"));
    const std::unique_ptr<rocksdb::Checkpoint> checkpoint(made);
    // The checkpoint uses the flush above or a later one. Its own flush could tear a batch (see FlushGate).
    constexpr std::uint64_t kNeverFlush = std::numeric_limits<std::uint64_t>::max();
    const rocksdb::Status status = checkpoint->CreateCheckpoint(directory, kNeverFlush);
    if (status.ok()) checkpoints_.Add(directory);
    return ReportIfDamaged(on_damage_, ToStatus(status, "making a checkpoint"));
  }

  absl::Status CompactAll(std::atomic<bool>& cancelled) override {
    rocksdb::CompactRangeOptions options;
    options.exclusive_manual_compaction = false;  // Flushes and automatic compactions continue.
    options.canceled = &cancelled;
    options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kSkip;
    options.allow_write_stall = true;  // Or RocksDB may wait for other compactions while the gate is closed.
    const auto fill = [this] { return db_->Delete(WithoutWal(), Handle(Family::kMeta), "no such row"); };
    for (rocksdb::ColumnFamilyHandle* family : families_) {
      if (cancelled.load()) return absl::OkStatus();
      const bool is_records = family == Handle(Family::kRevisions);
      // Without an end, it would also rewrite the records that arrive meanwhile, and might never finish.
      const std::string last = is_records ? LastFlushedKey(*db_, family) : "";
      const rocksdb::Slice end(last);
      const auto compact = [&] {
        return db_->CompactRange(options, family, nullptr, last.empty() ? nullptr : &end);
      };
      const rocksdb::Status status = hooks_.gate->Guard(fill, compact);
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
    return !std::ranges::contains(tables, path) ? absl::OkStatus() : status;
  }

  [[nodiscard]] std::uint64_t unflushed_bytes() const override {
    const std::uint64_t flushed = flushed_.load();  // Loaded first, so the difference is never negative.
    return written_.load() - flushed;
  }

  [[nodiscard]] bool has_compaction_backlog() const override { return hooks_.backlog->high(); }

  [[nodiscard]] std::uint64_t bytes_on_disk() const override {
    std::uint64_t sum = 0;
    for (std::size_t family = 0; family < kFamilies; ++family) sum += bytes_of(static_cast<Family>(family));
    return sum;
  }

  [[nodiscard]] std::uint64_t bytes_of(Family family) const override {
    std::uint64_t bytes = 0;
    return db_->GetIntProperty(Handle(family), rocksdb::DB::Properties::kLiveSstFilesSize, &bytes) ? bytes
                                                                                                   : 0;
  }

  [[nodiscard]] std::uint64_t flushes() const override { return flushes_.load(std::memory_order_relaxed); }

  // unflushed_bytes() includes the memtables that RocksDB has flushed by itself.
  [[nodiscard]] std::uint64_t total_bytes() const override {
    const std::uint64_t on_disk = bytes_on_disk();  // First, so that a flush in between is not counted twice.
    std::uint64_t in_memtables = 0;
    const bool known =
        db_->GetAggregatedIntProperty(rocksdb::DB::Properties::kCurSizeAllMemTables, &in_memtables);
    return on_disk + (known ? std::min(in_memtables, unflushed_bytes()) : unflushed_bytes());
  }

 private:
  [[nodiscard]] rocksdb::ColumnFamilyHandle* Handle(Family family) const {
    return families_[static_cast<std::size_t>(family)];
  }

  std::unique_ptr<rocksdb::DB> db_;
  std::vector<rocksdb::ColumnFamilyHandle*> families_;
  const RocksHooks hooks_;
  Checkpoints checkpoints_;
  const std::unique_ptr<TableFiles> files_ =
      MakeRocksTables(*this, *db_, families_, *hooks_.filters, *hooks_.changes, checkpoints_);
  const OnDamage on_damage_;
  const std::size_t ingest_bytes_;
  const double memtable_bytes_;
  std::atomic<bool> marked_{false};        // MarkInitialized() has succeeded.
  std::atomic<std::uint64_t> written_{0};  // Bytes of all batches since opening.
  // The part of `written_` that is known to be durable; RocksDB may have flushed more.
  std::atomic<std::uint64_t> flushed_{0};
  std::atomic<std::uint64_t> flushes_{0};
};

// Opens all families with `open(options, directory, descriptors, &handles, &db)`.
template <typename OpenDb>
absl::StatusOr<std::unique_ptr<OrderedKv>> Open(const std::string& directory, const StoreOptions& options,
                                                OpenDb&& open) {
  const std::shared_ptr<rocksdb::Cache> cache = rocksdb::NewLRUCache(options.block_cache_bytes);
  const RocksHooks hooks;
  std::vector<rocksdb::ColumnFamilyDescriptor> descriptors;
  for (std::size_t i = 0; i < kFamilies; ++i) {
    descriptors.emplace_back(kNames[i], FamilyOptions(static_cast<Family>(i), options, hooks, cache));
  }
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  OpenedDb opened = nullptr;
  const rocksdb::Status status =
      open(RocksDbOptions(options, hooks), directory, descriptors, &handles, &opened);
  CAIRN_RETURN_IF_ERROR(ToStatus(status, fmt::format("opening {}", directory)));
  std::unique_ptr<rocksdb::DB> db = TakeDb(opened);
  return std::make_unique<RocksKv>(std::move(db), std::move(handles), hooks, options);
}

// Opening for writing removes files, so damage has to be found before.
absl::Status CheckBeforeOpening(const std::string& directory, const StoreOptions& options) {
  CAIRN_ASSIGN_OR_RETURN(const bool initialized, IsInitialized(RocksEnv(), directory));
  if (!initialized) return absl::OkStatus();
  // The files of a store that another process uses come and go, which would look like damage.
  const std::string operation = fmt::format("locking {}", directory);
  rocksdb::FileLock* lock = nullptr;
  CAIRN_RETURN_IF_ERROR(ToStatus(RocksEnv().LockFile(directory + "/LOCK", &lock), operation));
  absl::Status status = OpenRocksKvReadOnly(directory, options).status();
  status.Update(ToStatus(RocksEnv().UnlockFile(lock), operation));
  return status;
}

}  // namespace

// Uses a separate reader, which leaves the block cache and open tables undisturbed.
absl::Status CheckTableFile(const std::string& path) {
  rocksdb::SstFileReader reader{rocksdb::Options()};
  rocksdb::Status status = reader.Open(path);
  if (status.ok()) status = reader.VerifyChecksum();
  return ToStatus(status, fmt::format("checking {}", path));
}

absl::StatusOr<std::unique_ptr<OrderedKv>> OpenRocksKv(const std::string& directory,
                                                       const StoreOptions& options) {
  const auto open = [](const auto&... arguments) { return rocksdb::DB::Open(arguments...); };
  CAIRN_ASSIGN_OR_RETURN(const StoreOptions sized, WithSizesFromEnvironment(options));
  CAIRN_RETURN_IF_ERROR(CheckBeforeOpening(directory, sized));
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<OrderedKv> kv, Open(directory, sized, open));
  CAIRN_RETURN_IF_ERROR(RemoveBulkFiles(directory));
  if (kv->bytes_on_disk() > 0) MarkInitialized(RocksEnv(), directory);
  return kv;
}

absl::StatusOr<std::unique_ptr<OrderedKv>> OpenRocksKvReadOnly(const std::string& directory,
                                                               const StoreOptions& options) {
  const auto open = [](const auto&... arguments) { return rocksdb::DB::OpenForReadOnly(arguments...); };
  CAIRN_RETURN_IF_ERROR(CheckManifest(RocksEnv(), directory));
  CAIRN_ASSIGN_OR_RETURN(const bool initialized, IsInitialized(RocksEnv(), directory));
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<OrderedKv> kv, Open(directory, options, open));
  if (initialized && kv->bytes_on_disk() == 0) {
    return absl::DataLossError(fmt::format("the MANIFEST in {} is truncated: it names no table", directory));
  }
  return kv;
}

}  // namespace cairn::kv
