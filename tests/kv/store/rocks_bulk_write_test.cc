#include "kv/store/rocks_bulk_write.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <filesystem>
#include <memory>
#include <set>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "kv/store/memory_kv.h"
#include "kv/store/rocks_kv.h"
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

  [[nodiscard]] std::set<std::filesystem::path> Files() const {
    return {std::filesystem::directory_iterator(store_), std::filesystem::directory_iterator()};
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

TEST_F(RocksBulk, NoTableIsLargerThanAFlushWouldMakeIt) {
  Reopen({.memtable_bytes = 256 << 10, .background_jobs = 0});  // Of these families: half.

  ASSERT_TRUE(BeginBulk(*kv_, 2 * kManyRows, "new")->Finish().ok());

  EXPECT_EQ(kv_->Tables().size(), 4U);
  EXPECT_EQ(ValuesIn(*kv_, Family::kIndex).count("new"), 2 * kManyRows);
}

TEST_F(RocksBulk, OneThatIsDroppedLeavesNothing) {
  const auto before = Files();

  BeginBulk(*kv_, kManyRows, "new");

  EXPECT_EQ(Files(), before);
  EXPECT_TRUE(ValuesIn(*kv_, Family::kIndex).empty());
}

// RocksDB links a file under a name of its own, makes that durable, and then removes the first name.
TEST_F(RocksBulk, ANameThatACrashLeftDoesNotLeadToATableBeingOverwritten) {
  const auto before = Files();
  std::unique_ptr<BulkWrite> bulk = BeginBulk(*kv_, kManyRows, "old");
  const std::filesystem::path kept = directory_.path() + "/kept";
  std::filesystem::path first_name;
  for (const std::filesystem::path& path : Files()) {
    if (!before.contains(path)) first_name = path;
  }
  std::filesystem::create_hard_link(first_name, kept);
  ASSERT_TRUE(bulk->Finish().ok());
  bulk.reset();
  std::filesystem::rename(kept, first_name);

  Reopen();
  BeginBulk(*kv_, kManyRows, "new");

  EXPECT_EQ(ValuesIn(*kv_, Family::kIndex).count("old"), kManyRows);
  EXPECT_EQ(ValuesIn(*kv_, Family::kVersions).count("old"), kManyRows);
}

void WriteRecordsAndRows(const std::stop_token& stop, OrderedKv& kv) {
  for (int round = 0; !stop.stop_requested(); ++round) {
    WriteRecord(kv, KeyOfRow(round));
    ASSERT_TRUE(BeginBulk(kv, kManyRows, KeyOfRow(round))->Finish().ok());
  }
}

TEST_F(RocksBulk, ACheckpointOrACompactionBesideThemFindsAllRowsOrNoneAndTheirRecord) {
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

TEST(RocksBulkFiles, AreNewerThanASnapshotThatIsTakenWhileTheyAreIngested) {
  const TempDirectory directory;
  rocksdb::Options options;
  options.create_if_missing = true;
  rocksdb::DB* opened = nullptr;
  ASSERT_TRUE(rocksdb::DB::Open(options, directory.path(), &opened).ok());
  const std::unique_ptr<rocksdb::DB> db(opened);
  const std::array families = {db->DefaultColumnFamily()};
  MemoryKv kv;
  const std::unique_ptr<BulkWrite> bulk = MakeRocksBulkWrite(kv, *db, families, 0);
  ASSERT_TRUE(bulk->Put(Family::kRevisions, "key", "value").ok());
  const rocksdb::SequenceNumber of_such_a_snapshot = db->GetLatestSequenceNumber();

  ASSERT_TRUE(bulk->Finish().ok());

  std::vector<rocksdb::LiveFileMetaData> tables;
  db->GetLiveFilesMetaData(&tables);
  ASSERT_EQ(tables.size(), 1U);
  EXPECT_GT(tables.front().smallest_seqno, of_such_a_snapshot);
}

}  // namespace
}  // namespace cairn::kv::test
