#include "kv/store/rocksdb/compaction_backlog.h"

#include <absl/synchronization/notification.h>
#include <gtest/gtest.h>
#include <sys/resource.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>

#include "kv/store/rocksdb/open_db.h"
#include "kv/store/rocksdb/rocks_kv.h"
#include "kv/store/rocksdb/rocks_options.h"
#include "tests/eventually.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::kv::test {
namespace {

// RocksDB tells who waits for a job that it has ended before it tells its listeners.
bool BacklogBuildsUp(const OrderedKv& kv, bool lags) {
  return Eventually([&] { return kv.has_compaction_backlog() == lags; });
}

TEST(CompactionBacklog, IsHighFromHalfwayToAStallUntilCompacted) {
  constexpr int kFilesOfAStall = 20;
  const TempDirectory directory;
  const std::unique_ptr<OrderedKv> kv = OpenRocksKv(directory.path(), {.background_jobs = 0}).value();
  for (int file = 0; file < kFilesOfAStall / 2; ++file) {
    EXPECT_FALSE(kv->has_compaction_backlog()) << file;
    const std::unique_ptr<WriteBatch> batch = kv->NewBatch();
    batch->Put(Family::kLease, "key", "value");
    ASSERT_TRUE(kv->Write(*batch).ok());
    ASSERT_TRUE(kv->FlushAll().ok());
  }
  EXPECT_TRUE(BacklogBuildsUp(*kv, true));
  std::atomic<bool> cancelled = false;
  ASSERT_TRUE(kv->CompactAll(cancelled).ok());
  EXPECT_TRUE(BacklogBuildsUp(*kv, false));
}

TEST(CompactionBacklog, CountsPendingBytesToo) {
  constexpr std::uint64_t kTableBytes = 100'000;
  const TempDirectory directory;
  rocksdb::Options options;
  options.create_if_missing = true;
  options.compression = rocksdb::kNoCompression;
  options.disable_auto_compactions = true;
  options.level0_file_num_compaction_trigger = 1;  // Each table is owed.
  options.soft_pending_compaction_bytes_limit = 5 * kTableBytes;
  OpenedDb opened = nullptr;
  ASSERT_TRUE(rocksdb::DB::Open(options, directory.path(), &opened).ok());
  const std::unique_ptr<rocksdb::DB> db = TakeDb(opened);
  CompactionBacklog backlog;
  backlog.Watch({db->DefaultColumnFamily()});
  for (int tables = 1; tables <= 3; ++tables) {
    ASSERT_TRUE(db->Put({}, "key", std::string(kTableBytes, 'v')).ok());
    ASSERT_TRUE(db->Flush({}).ok());
    backlog.OnFlushCompleted(db.get(), {});
    EXPECT_EQ(backlog.high(), tables == 3) << tables;
  }
}

// A database with the store's options, in which a compaction of the old versions lasts until it is released.
class LongCompaction : public ::testing::Test {
 protected:
  struct Blocker final : rocksdb::EventListener {
    void OnCompactionBegin(rocksdb::DB* /*db*/, const rocksdb::CompactionJobInfo& info) override {
      if (info.cf_name != "versions" || began.HasBeenNotified()) return;
      nice = ::getpriority(PRIO_PROCESS, 0);
      began.Notify();
      released.WaitForNotification();
    }

    int nice = 0;
    absl::Notification began;
    absl::Notification released;
  };

  void SetUp() override {
    const auto cache = rocksdb::NewLRUCache(1 << 20);
    rocksdb::Options options(RocksDbOptions({}, hooks_),
                             FamilyOptions(Family::kRevisions, {}, hooks_, cache));
    options.listeners.push_back(blocker_);
    OpenedDb opened = nullptr;
    ASSERT_TRUE(rocksdb::DB::Open(options, directory_.path(), &opened).ok());
    db_ = TakeDb(opened);
    const auto family = FamilyOptions(Family::kVersions, {}, hooks_, cache);
    rocksdb::ColumnFamilyHandle* created = nullptr;
    ASSERT_TRUE(db_->CreateColumnFamily(family, "versions", &created).ok());
    versions_.reset(created);
    hooks_.backlog->Watch({db_->DefaultColumnFamily(), created});
    for (int table = 0; table < family.level0_file_num_compaction_trigger; ++table)
      WriteTable(created, "key");
    blocker_->began.WaitForNotification();
  }

  void TearDown() override {
    hooks_.backlog->Watch({});
    if (!blocker_->released.HasBeenNotified()) blocker_->released.Notify();
  }

  void WriteTable(rocksdb::ColumnFamilyHandle* family, const std::string& key) {
    ASSERT_TRUE(db_->Put({}, family, key, "value").ok());
    ASSERT_TRUE(db_->Flush({}, family).ok());
  }

  // Whether they leave level 0.
  bool WriteTablesOfRecords() {
    for (int table = 0; table < 5; ++table) WriteTable(db_->DefaultColumnFamily(), std::to_string(table));
    return Eventually([&] {
      std::string tables;
      std::uint64_t running = 0;
      return db_->GetProperty("rocksdb.num-files-at-level0", &tables) && std::stoi(tables) < 2 &&
             db_->GetIntProperty(rocksdb::DB::Properties::kNumRunningCompactions, &running) && running == 1;
    });
  }

  const TempDirectory directory_;
  const RocksHooks hooks_;
  const std::shared_ptr<Blocker> blocker_ = std::make_shared<Blocker>();
  std::unique_ptr<rocksdb::DB> db_;
  std::unique_ptr<rocksdb::ColumnFamilyHandle> versions_;
};

TEST_F(LongCompaction, DoesNotBlockAnotherFamily) { EXPECT_TRUE(WriteTablesOfRecords()); }

TEST_F(LongCompaction, HasTheNormalPriority) { EXPECT_EQ(blocker_->nice, ::getpriority(PRIO_PROCESS, 0)); }

}  // namespace
}  // namespace cairn::kv::test
