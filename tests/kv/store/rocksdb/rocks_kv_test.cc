// What RocksDB 7.8 gets wrong unless it is kept from it.
#include "kv/store/rocksdb/rocks_kv.h"

#include <gtest/gtest.h>
#include <rocksdb/db.h>

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <fstream>
#include <memory>
#include <random>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "kv/model/errors.h"
#include "kv/store/rocksdb/open_db.h"
#include "kv/store/table_files.h"
#include "tests/eventually.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::kv::test {
namespace {

constexpr int kRounds = 10;

std::string ValueOf(OrderedKv& kv, Family family, const std::string& key) {
  const std::unique_ptr<PinnedValue> value = kv.Get(family, key).value();
  return value == nullptr ? "" : std::string(value->bytes());
}

// Each batch writes one row to `meta` and to another family, which is mostly empty until then. It takes long
// between the two, so that is where a flush begins.
void WritePairs(const std::stop_token& stop, OrderedKv& kv) {
  const std::unique_ptr<WriteBatch> batch = kv.NewBatch();
  for (std::size_t number = 0; !stop.stop_requested(); ++number) {
    const std::string key = std::to_string(number % kFamilies);
    const std::string value = std::to_string(number);
    for (int i = 0; i < 10'000; ++i) batch->Put(Family::kMeta, key, value);
    batch->Put(static_cast<Family>(number % kFamilies), key, value);
    ASSERT_TRUE(kv.Write(*batch).ok());
    batch->Clear();
  }
}

void ExpectWholeBatches(const std::string& directory) {
  const std::unique_ptr<OrderedKv> kv = OpenRocksKvReadOnly(directory, {}).value();
  for (std::size_t family = 0; family < kFamilies; ++family) {
    const std::string key = std::to_string(family);
    EXPECT_EQ(ValueOf(*kv, static_cast<Family>(family), key), ValueOf(*kv, Family::kMeta, key));
  }
}

// The link puts the replaced table back, as if a read had kept RocksDB from removing it.
TEST(RocksKv, AReplacedTableThatWasLeftIsRemovedWithoutAFurtherWrite) {
  const TempDirectory directory;
  const std::string store = directory.path() + "/store";
  const std::unique_ptr<OrderedKv> kv = OpenRocksKv(store, {}).value();
  const std::unique_ptr<WriteBatch> batch = kv->NewBatch();
  batch->Put(Family::kRevisions, "k", "v");
  ASSERT_TRUE(kv->Write(*batch).ok());
  ASSERT_TRUE(kv->FlushAll().ok());
  TableFiles& files = kv->files();
  const std::string name = files.List(Family::kRevisions).value().at(0).name;
  std::filesystem::create_hard_link(store + name, directory.path() + name);
  ASSERT_TRUE(Eventually([&] {  // RocksDB may be moving it to another level.
    return files.Rewrite(Family::kRevisions, {name}, files.List(Family::kRevisions)->at(0).level).ok();
  }));
  ASSERT_TRUE(Eventually([&] { return !std::filesystem::exists(store + name); }));
  std::filesystem::create_hard_link(directory.path() + name, store + name);

  ASSERT_TRUE(Eventually([&] { return files.TakeLeftoverNotice(); }));
  EXPECT_FALSE(files.TakeLeftoverNotice());
  ASSERT_TRUE(files.RemoveLeftovers().ok());
  EXPECT_FALSE(std::filesystem::exists(store + name));
  EXPECT_EQ(ValueOf(*kv, Family::kRevisions, "k"), "v");
}

TEST(RocksKv, ACheckpointBesideWritesHasWholeBatches) {
  const TempDirectory directory;
  const std::string copy = directory.path() + "/copy";
  const std::unique_ptr<OrderedKv> kv = OpenRocksKv(directory.path() + "/store", {}).value();
  const std::jthread writer(WritePairs, std::ref(*kv));
  for (int round = 0; round < kRounds; ++round) {
    ASSERT_TRUE(kv->Checkpoint(copy).ok());
    ExpectWholeBatches(copy);
    std::filesystem::remove_all(copy);
  }
}

void CompactBesideWrites(int rounds) {
  const TempDirectory directory;
  for (int round = 0; round < rounds; ++round) {
    {
      const std::unique_ptr<OrderedKv> kv = OpenRocksKv(directory.path(), {}).value();
      const std::jthread writer(WritePairs, std::ref(*kv));
      ASSERT_TRUE(Eventually([&kv] { return kv->unflushed_bytes() > 0; }));
      std::atomic<bool> cancelled = false;
      ASSERT_TRUE(kv->CompactAll(cancelled).ok());
    }  // Closing is a crash.
    ExpectWholeBatches(directory.path());
  }
}

TEST(RocksKv, ACompactionBesideWritesLeavesWholeBatches) { CompactBesideWrites(2); }

TEST(RocksKv, ACompactionBesideWritesLeavesWholeBatchesWithMoreSeeds) { CompactBesideWrites(kRounds); }

// As they are: OrderedKv::CompactAll() would make one of them.
void MoveFilesDown(const std::string& directory) {
  std::vector<std::string> names;
  ASSERT_TRUE(rocksdb::DB::ListColumnFamilies({}, directory, &names).ok());
  rocksdb::ColumnFamilyOptions options;
  options.compression = rocksdb::kLZ4Compression;
  options.level_compaction_dynamic_level_bytes = true;
  options.disable_auto_compactions = true;
  std::vector<rocksdb::ColumnFamilyDescriptor> descriptors;
  for (const std::string& name : names) descriptors.emplace_back(name, options);
  std::vector<rocksdb::ColumnFamilyHandle*> families;
  OpenedDb opened = nullptr;
  ASSERT_TRUE(rocksdb::DB::Open({}, directory, descriptors, &families, &opened).ok());
  const std::unique_ptr<rocksdb::DB> db = TakeDb(opened);
  for (rocksdb::ColumnFamilyHandle* family : families) {
    EXPECT_TRUE(db->CompactRange({}, family, nullptr, nullptr).ok());
    EXPECT_TRUE(db->DestroyColumnFamilyHandle(family).ok());
  }
}

// One level of files with one row each, "a", "b" and so on. Returns the path of the last one.
std::string WriteFiles(const std::string& directory, int files) {
  std::unique_ptr<OrderedKv> kv = OpenRocksKv(directory, {.background_jobs = 0}).value();
  std::string last;
  for (int file = 0; file < files; ++file) {
    const std::unique_ptr<WriteBatch> batch = kv->NewBatch();
    batch->Put(Family::kRevisions, std::string(1, static_cast<char>('a' + file)), "value");
    EXPECT_TRUE(kv->Write(*batch).ok());
    EXPECT_TRUE(kv->FlushAll().ok());
    last = std::ranges::max(kv->Tables());
  }
  kv.reset();
  MoveFilesDown(directory);
  return last;
}

absl::Status StepIntoTheSecondFile(OrderedKv& kv, const KvSnapshot* snapshot) {
  EXPECT_EQ(ValueOf(kv, Family::kRevisions, "a"), "value");  // Now it is in the cache.
  const std::unique_ptr<Cursor> cursor = kv.NewCursor(Family::kRevisions, {}, snapshot);
  int rows = 0;
  for (cursor->Seek("a"); cursor->Valid(); cursor->Next()) ++rows;
  EXPECT_EQ(rows, 1);
  return cursor->status();
}

TEST(RocksKv, ACursorInMemoryDoesNotTakeAColdFileForTheEnd) {
  const TempDirectory directory;
  WriteFiles(directory.path(), 2);
  const std::unique_ptr<OrderedKv> kv = OpenRocksKv(directory.path(), {.background_jobs = 0}).value();
  EXPECT_EQ(StepIntoTheSecondFile(*kv, kv->NewSnapshotInMemory().get()), errors::WouldBlock());
}

TEST(RocksKv, ACursorDoesNotTakeADamagedFileForTheEnd) {
  const TempDirectory directory;
  ASSERT_TRUE(std::fstream(WriteFiles(directory.path(), 2)).seekp(3).put('!').good());
  const std::unique_ptr<OrderedKv> kv = OpenRocksKv(directory.path(), {.background_jobs = 0}).value();
  EXPECT_EQ(StepIntoTheSecondFile(*kv, nullptr).code(), absl::StatusCode::kDataLoss);
}

TEST(RocksKv, AReadInMemoryFindsNothingEmptyInAFileThatIsNotOpen) {
  constexpr int kFiles = 20;  // It opens sixteen at the start.
  const TempDirectory directory;
  WriteFiles(directory.path(), kFiles);
  const std::unique_ptr<OrderedKv> kv = OpenRocksKv(directory.path(), {.background_jobs = 0}).value();
  const std::unique_ptr<KvSnapshot> in_memory = kv->NewSnapshotInMemory();
  for (char key = 'a'; key < 'a' + kFiles; ++key) {
    EXPECT_EQ(kv->Get(Family::kRevisions, {&key, 1}, in_memory.get()).status(), errors::WouldBlock()) << key;
  }
}

TEST(RocksKv, AMemtableThatWasFlushedForItsSizeCountsOnce) {
  constexpr std::uint64_t kWritten = 10'000'000;
  const TempDirectory directory;
  const std::unique_ptr<OrderedKv> kv = OpenRocksKv(directory.path(), {.memtable_bytes = 4 << 20}).value();
  std::string value(kWritten / 100, '\0');
  std::ranges::generate(value, [random = std::mt19937(1)]() mutable { return static_cast<char>(random()); });
  for (int i = 100; i < 200; ++i) {
    const std::unique_ptr<WriteBatch> batch = kv->NewBatch();
    batch->Put(Family::kRevisions, std::to_string(i), value);
    ASSERT_TRUE(kv->Write(*batch).ok());
  }
  ASSERT_TRUE(Eventually([&kv] { return kv->bytes_on_disk() > kWritten * 6 / 10; }));
  EXPECT_GE(kv->total_bytes(), kWritten);
  EXPECT_LT(kv->total_bytes(), kWritten * 12 / 10);
}

TEST(RocksKv, CompactAllEndsAtTheLastFlushedRecord) {
  const TempDirectory directory;
  const std::unique_ptr<OrderedKv> kv = OpenRocksKv(directory.path(), {.background_jobs = 0}).value();
  for (const char* key : {"1", "2", "3"}) {
    ASSERT_TRUE(kv->FlushAll().ok());
    const std::unique_ptr<WriteBatch> batch = kv->NewBatch();
    batch->Put(Family::kRevisions, key, std::string(4 << 20, 'v'));
    ASSERT_TRUE(kv->Write(*batch).ok());
  }
  std::atomic<bool> cancelled = false;
  for (const int tables : {1, 0}) {  // The first call flushes the last record, but leaves it in level 0.
    ASSERT_TRUE(kv->CompactAll(cancelled).ok());
    EXPECT_EQ(std::ranges::count(kv->files().List(Family::kRevisions).value(), 0, &TableFile::level), tables);
  }
}

}  // namespace
}  // namespace cairn::kv::test
