#include "kv/store/rocksdb/rocks_bulk_write.h"

#include <absl/synchronization/notification.h>
#include <fmt/format.h>
#include <gtest/gtest.h>
#include <rocksdb/version.h>

#include <array>
#include <atomic>
#include <filesystem>
#include <fstream>
#include <memory>
#include <set>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "kv/store/rocksdb/open_db.h"
#include "kv/store/rocksdb/rocks_kv.h"
#include "tests/kv/store/memory/memory_kv.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::kv::test {
namespace {

constexpr int kFewRows = 10;
constexpr int kManyRows = 1000;  // Above StoreOptions::ingest_bytes.

std::string KeyOfRow(int row) { return fmt::format("{:0100}", row); }

std::unique_ptr<BulkWrite> BeginBulk(OrderedKv& kv, int rows, const std::string& value) {
  std::unique_ptr<BulkWrite> bulk = kv.NewBulkWrite();
  for (int row = 0; row < rows; ++row) {
    EXPECT_TRUE(bulk->Put(Family::kIndex, KeyOfRow(row), value).ok());
    EXPECT_TRUE(bulk->Put(Family::kVersions, KeyOfRow(row), value).ok());
  }
  return bulk;
}

void WriteRecord(OrderedKv& kv, const std::string& value) {
  const std::unique_ptr<WriteBatch> batch = kv.NewBatch();
  batch->Put(Family::kRevisions, "record", value);
  ASSERT_TRUE(kv.Write(*batch).ok());
}

using RowValues = std::multiset<std::string>;

RowValues ValuesIn(OrderedKv& kv, Family family) {
  RowValues values;
  const std::unique_ptr<Cursor> cursor = kv.NewCursor(family, {});
  for (cursor->Seek(""); cursor->Valid(); cursor->Next()) values.emplace(cursor->value());
  EXPECT_TRUE(cursor->status().ok()) << cursor->status();
  return values;
}

class RocksBulk : public testing::Test {
 protected:
  // Closing is a crash.
  void Reopen(const StoreOptions& options = {}) {
    kv_.reset();
    kv_ = OpenRocksKv(store_, options).value();
  }

  [[nodiscard]] std::set<std::filesystem::path> BulkFiles() const {
    std::set<std::filesystem::path> paths;
    for (const auto& file : std::filesystem::directory_iterator(store_)) {
      if (file.path().extension() == ".bulk") paths.insert(file.path());
    }
    return paths;
  }

  const TempDirectory directory_;
  const std::string store_ = directory_.path() + "/store";
  std::unique_ptr<OrderedKv> kv_ = OpenRocksKv(store_, {}).value();
};

TEST_F(RocksBulk, ACrashThatKeepsTheRowsKeepsWhatWasWrittenBefore) {
  std::unique_ptr<BulkWrite> bulk = BeginBulk(*kv_, kManyRows, "new");
  WriteRecord(*kv_, "before");
  ASSERT_TRUE(bulk->Finish().ok());
  bulk.reset();
  WriteRecord(*kv_, "after");

  Reopen();

  EXPECT_EQ(ValuesIn(*kv_, Family::kIndex).count("new"), kManyRows);
  EXPECT_EQ(ValuesIn(*kv_, Family::kVersions).count("new"), kManyRows);
  EXPECT_EQ(ValuesIn(*kv_, Family::kRevisions), RowValues({"before"}));
}

TEST_F(RocksBulk, AFewRowsCauseNoFile) {
  ASSERT_TRUE(BeginBulk(*kv_, kFewRows, "new")->Finish().ok());

  EXPECT_EQ(ValuesIn(*kv_, Family::kIndex).count("new"), kFewRows);
  EXPECT_TRUE(kv_->Tables().empty());
}

TEST_F(RocksBulk, IngestsBesideOlderRows) {
  ASSERT_TRUE(BeginBulk(*kv_, kManyRows, "old")->Finish().ok());

  const std::unique_ptr<BulkWrite> bulk = BeginBulk(*kv_, kManyRows, "new");

  EXPECT_FALSE(BulkFiles().empty());
  ASSERT_TRUE(bulk->Finish().ok());
  EXPECT_EQ(ValuesIn(*kv_, Family::kIndex).count("new"), kManyRows);
}

TEST_F(RocksBulk, NoTableIsLargerThanAFlushWouldMakeIt) {
  Reopen({.memtable_bytes = 256 << 10, .background_jobs = 0});  // Of these families: half.

  ASSERT_TRUE(BeginBulk(*kv_, 2 * kManyRows, "new")->Finish().ok());

  EXPECT_EQ(kv_->Tables().size(), 4U);
  EXPECT_EQ(ValuesIn(*kv_, Family::kIndex).count("new"), 2 * kManyRows);
}

TEST_F(RocksBulk, OneThatIsDroppedLeavesNothing) {
  std::unique_ptr<BulkWrite> bulk = BeginBulk(*kv_, kManyRows, "new");
  ASSERT_FALSE(BulkFiles().empty());

  bulk.reset();

  EXPECT_TRUE(BulkFiles().empty());
  EXPECT_TRUE(ValuesIn(*kv_, Family::kIndex).empty());
}

// RocksDB links a file under a name of its own, makes that durable, and then removes the first name.
TEST_F(RocksBulk, ALeftoverFileIsNotReusedAndIsRemovedOnOpening) {
  std::unique_ptr<BulkWrite> bulk = BeginBulk(*kv_, kManyRows, "old");
  const std::filesystem::path first_name = *BulkFiles().begin();
  const std::filesystem::path kept = directory_.path() + "/kept";
  std::filesystem::create_hard_link(first_name, kept);
  ASSERT_TRUE(bulk->Finish().ok());
  bulk.reset();
  std::filesystem::rename(kept, first_name);

  BeginBulk(*kv_, kManyRows, "new");
  Reopen();

  EXPECT_EQ(ValuesIn(*kv_, Family::kIndex).count("old"), kManyRows);
  EXPECT_EQ(ValuesIn(*kv_, Family::kVersions).count("old"), kManyRows);
  EXPECT_TRUE(BulkFiles().empty());
}

TEST_F(RocksBulk, ADamagedFileIsAnErrorAndNotOneWithoutKeys) {
  Reopen({.memtable_bytes = 256 << 10});
  const std::unique_ptr<BulkWrite> bulk = BeginBulk(*kv_, 2 * kManyRows, "new");
  for (const std::filesystem::path& path : BulkFiles()) {
    if (std::filesystem::file_size(path) > 0) std::fstream(path).seekp(3).put('!');
  }

  EXPECT_EQ(bulk->Finish().code(), absl::StatusCode::kDataLoss);

  EXPECT_TRUE(kv_->Tables().empty());
}

void WriteRecordsAndRows(const std::stop_token& stop, OrderedKv& kv) {
  for (int round = 0; !stop.stop_requested(); ++round) {
    WriteRecord(kv, KeyOfRow(round));
    ASSERT_TRUE(BeginBulk(kv, kManyRows, KeyOfRow(round))->Finish().ok());
  }
}

TEST_F(RocksBulk, IsAtomicUnderConcurrentCheckpointsAndCompactions) {
  const std::string copy = directory_.path() + "/copy";
  const std::jthread writer(WriteRecordsAndRows, std::ref(*kv_));
  for (std::set<std::string> seen; seen.size() < 10;) {
    std::atomic<bool> cancelled = false;
    ASSERT_TRUE(kv_->CompactAll(cancelled).ok());
    std::filesystem::remove_all(copy);
    ASSERT_TRUE(kv_->Checkpoint(copy).ok());
    const std::unique_ptr<OrderedKv> copied = OpenRocksKvReadOnly(copy, {}).value();
    const RowValues rows = ValuesIn(*copied, Family::kIndex);
    ASSERT_EQ(rows, ValuesIn(*copied, Family::kVersions));
    if (rows.empty()) continue;
    ASSERT_EQ(rows.count(*rows.begin()), kManyRows);
    ASSERT_GE(ValuesIn(*copied, Family::kRevisions), RowValues({*rows.begin()}));
    seen.insert(*rows.begin());
  }
}

// Tells what happens once a file has been linked: from there on RocksDB ingests with its lock held.
class IngestingDisk final : public rocksdb::FileSystemWrapper {
 public:
  IngestingDisk() : FileSystemWrapper(rocksdb::FileSystem::Default()) {}
  [[nodiscard]] const char* Name() const override { return "IngestingDisk"; }

  rocksdb::IOStatus LinkFile(const std::string& from, const std::string& to,
                             const rocksdb::IOOptions& options, rocksdb::IODebugContext* debug) override {
    linked = true;
    return target()->LinkFile(from, to, options, debug);
  }
  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->NewWritableFile(path, options, file, debug);
    if (status.ok()) *file = std::make_unique<Written>(*this, std::move(*file));
    return status;
  }
  rocksdb::IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->NewRandomAccessFile(path, options, file, debug);
    if (status.ok() && !linked) *file = std::make_unique<OldTable>(*this, std::move(*file));
    return status;
  }

  std::atomic<bool> linked = false;
  std::atomic<bool> fails_syncs = false;
  std::atomic<int> reads_of_old_tables = 0;

 private:
  struct Written final : rocksdb::FSWritableFileOwnerWrapper {
    Written(IngestingDisk& disk, std::unique_ptr<rocksdb::FSWritableFile> file)
        : FSWritableFileOwnerWrapper(std::move(file)), disk(disk) {}
    rocksdb::IOStatus Sync(const rocksdb::IOOptions& options, rocksdb::IODebugContext* debug) override {
      return disk.linked && disk.fails_syncs ? rocksdb::IOStatus::IOError("sync")
                                             : target()->Sync(options, debug);
    }
    IngestingDisk& disk;
  };
  struct OldTable final : rocksdb::FSRandomAccessFileOwnerWrapper {
    OldTable(IngestingDisk& disk, std::unique_ptr<rocksdb::FSRandomAccessFile> file)
        : FSRandomAccessFileOwnerWrapper(std::move(file)), disk(disk) {}
    rocksdb::IOStatus Read(std::uint64_t offset, std::size_t size, const rocksdb::IOOptions& options,
                           rocksdb::Slice* result, char* scratch,
                           rocksdb::IODebugContext* debug) const override {
      if (disk.linked) ++disk.reads_of_old_tables;
      return target()->Read(offset, size, options, result, scratch, debug);
    }
    IngestingDisk& disk;
  };
};

// On a RocksDB of its own.
class RocksIngestion : public testing::Test {
 protected:
  void SetUp() override { Reopen(); }

  void Reopen() {
    db_.reset();
    rocksdb::Options options;
    options.create_if_missing = true;
    options.env = env_.get();
    options.disable_auto_compactions = true;  // They would read and move the tables that the tests observe.
    OpenedDb opened = nullptr;
    const rocksdb::Status status = rocksdb::DB::Open(options, directory_.path(), &opened);
    ASSERT_TRUE(status.ok()) << status.ToString();
    db_ = TakeDb(opened);
  }

  absl::Status IngestRow(std::string_view key) {
    const std::array families = {db_->DefaultColumnFamily()};
    MemoryKv kv;
    IngestionGate gate;
    const std::unique_ptr<BulkWrite> bulk = MakeRocksBulkWrite(kv, *db_, gate, families, 0);
    EXPECT_TRUE(bulk->Put(Family::kRevisions, key, "value").ok());
    return bulk->Finish();
  }

  const TempDirectory directory_;
  const std::shared_ptr<IngestingDisk> disk_ = std::make_shared<IngestingDisk>();
  const std::unique_ptr<rocksdb::Env> env_ = NewEnvForBulkWrites(disk_);
  std::unique_ptr<rocksdb::DB> db_;
};

TEST_F(RocksIngestion, ItsRowsAreNewerThanASnapshotThatIsTakenMeanwhile) {
  const rocksdb::SequenceNumber of_such_a_snapshot = db_->GetLatestSequenceNumber();

  ASSERT_TRUE(IngestRow("key").ok());

  std::vector<rocksdb::LiveFileMetaData> tables;
  db_->GetLiveFilesMetaData(&tables);
  ASSERT_EQ(tables.size(), 1U);
  EXPECT_GT(tables.front().smallest_seqno, of_such_a_snapshot);
}

TEST_F(RocksIngestion, AfterAFailedSyncOfTheManifestTheStoreCanBeOpened) {
  disk_->fails_syncs = true;
  ASSERT_FALSE(IngestRow("key").ok());
  disk_->fails_syncs = false;

  ASSERT_NO_FATAL_FAILURE(Reopen());

  std::string value;
  EXPECT_TRUE(db_->Get({}, "key", &value).ok());
}

// Any other level shows that RocksDB chose it, which races with the end of a compaction.
TEST_F(RocksIngestion, GoesToLevelZeroUnlessThereIsNoTable) {
  if (!kCanIngestAtLevelZero) GTEST_SKIP() << "this RocksDB chooses a level for overlapping files too";
  ASSERT_TRUE(IngestRow("first").ok());
  ASSERT_TRUE(IngestRow("second").ok());

  std::vector<rocksdb::LiveFileMetaData> tables;
  db_->GetLiveFilesMetaData(&tables);
  EXPECT_EQ(tables.size(), 3U);
  for (const rocksdb::LiveFileMetaData& table : tables)
    EXPECT_EQ(table.level == 0, table.smallestkey == "second") << table.smallestkey;
}

TEST_F(RocksIngestion, ReadsNoOldTableWhileReadersWait) {
  if (!kCanIngestAtLevelZero) GTEST_SKIP() << "this RocksDB chooses a level for overlapping files too";
  ASSERT_TRUE(db_->Put({}, "a", "value").ok());
  ASSERT_TRUE(db_->Put({}, "c", "value").ok());
  ASSERT_TRUE(db_->Flush({}).ok());

  ASSERT_TRUE(IngestRow("b").ok());

  EXPECT_TRUE(disk_->linked);
  EXPECT_EQ(disk_->reads_of_old_tables, 0);
}

// One compaction, reported as RocksDB does it.
class IngestionGateTest : public testing::Test {
 protected:
  IngestionGateTest() { job_.job_id = part_.job_id = 7; }

  void Ingest() {
    EXPECT_TRUE(gate_.Guard([this] { return ingested_.Notify(), rocksdb::Status::OK(); }).ok());
  }

  // A wait that is too short can only let the test pass.
  static bool Happens(const absl::Notification& event) {
    return event.WaitForNotificationWithTimeout(absl::Milliseconds(50));
  }

  void ExpectThatAnIngestionWaitsForTheCompletion() {
    const std::jthread ingester([this] { Ingest(); });
    EXPECT_FALSE(Happens(ingested_));
    gate_.OnCompactionCompleted(nullptr, job_);
    ingested_.WaitForNotification();
  }

  IngestionGate gate_;
  rocksdb::CompactionJobInfo job_;
  rocksdb::SubcompactionJobInfo part_;
  absl::Notification ingested_;
};

TEST_F(IngestionGateTest, AnIngestionWaitsForATrivialMove) {
  gate_.OnCompactionBegin(nullptr, job_);
  ExpectThatAnIngestionWaitsForTheCompletion();
}

TEST_F(IngestionGateTest, AnIngestionWaitsForTheEndOfAMerge) {
  gate_.OnCompactionBegin(nullptr, job_);
  gate_.OnSubcompactionBegin(part_);
  gate_.OnSubcompactionCompleted(part_);
  ExpectThatAnIngestionWaitsForTheCompletion();
}

TEST_F(IngestionGateTest, AMergeRunsBesideAnIngestionButEndsAfterIt) {
  gate_.OnCompactionBegin(nullptr, job_);
  gate_.OnSubcompactionBegin(part_);
  absl::Notification ended;
  std::jthread merger;
  const auto ingest = [&] {
    merger = std::jthread([&] {
      gate_.OnSubcompactionCompleted(part_);
      ended.Notify();
    });
    EXPECT_FALSE(Happens(ended));
    return rocksdb::Status::OK();
  };
  EXPECT_TRUE(gate_.Guard(ingest).ok());
  ended.WaitForNotification();
}

TEST_F(IngestionGateTest, CompactFilesLeavesItOpen) {
  gate_.OnSubcompactionBegin(part_);
  gate_.OnSubcompactionCompleted(part_);
  Ingest();
  EXPECT_TRUE(ingested_.HasBeenNotified());
}

}  // namespace
}  // namespace cairn::kv::test
