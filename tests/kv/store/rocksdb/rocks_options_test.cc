#include "kv/store/rocksdb/rocks_options.h"

#include <gtest/gtest.h>
#include <rocksdb/db.h>

#include <cstdint>
#include <memory>
#include <string>

#include "kv/store/rocksdb/open_db.h"
#include "tests/eventually.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::kv::test {
namespace {

// There it would be rewritten with the next table that has deletions.
TEST(RocksOptions, NoTableOfRevisionsWaitsAtLevelZeroForOthers) {
  const TempDirectory directory;
  const RocksHooks hooks;
  const rocksdb::Options options(RocksDbOptions({}, hooks),
                                 FamilyOptions(Family::kRevisions, {}, hooks, rocksdb::NewLRUCache(1 << 20)));
  OpenedDb opened = nullptr;
  ASSERT_TRUE(rocksdb::DB::Open(options, directory.path(), &opened).ok());
  const std::unique_ptr<rocksdb::DB> db = TakeDb(opened);
  ASSERT_TRUE(db->Put({}, "key", "value").ok());
  ASSERT_TRUE(db->Flush({}).ok());
  EXPECT_TRUE(Eventually([&db] {
    std::string tables;
    return db->GetProperty(rocksdb::DB::Properties::kNumFilesAtLevelPrefix + "0", &tables) && tables == "0";
  }));
}

TEST(RocksOptions, RevisionsAreFlushedAtTheMembersShareOfTheMemtable) {
  const StoreOptions options{.memtable_bytes = 4 << 20, .flush_permille = 750};
  EXPECT_EQ(FamilyOptions(Family::kRevisions, options, {}, rocksdb::NewLRUCache(1 << 20)).write_buffer_size,
            3U << 20);
}

// RocksDB would rewrite it, only to zero its sequence numbers.
TEST(RocksOptions, TheEndOfASnapshotSchedulesNoRewriteOfABottommostTable) {
  const TempDirectory directory;
  const RocksHooks hooks;
  const StoreOptions without_compactions{.background_jobs = 0};
  const rocksdb::Options options(
      RocksDbOptions(without_compactions, hooks),
      FamilyOptions(Family::kIndex, without_compactions, hooks, rocksdb::NewLRUCache(1 << 20)));
  OpenedDb opened = nullptr;
  ASSERT_TRUE(rocksdb::DB::Open(options, directory.path(), &opened).ok());
  const std::unique_ptr<rocksdb::DB> db = TakeDb(opened);
  ASSERT_TRUE(db->Put({}, "key", "value").ok());
  ASSERT_TRUE(db->Delete({}, "other key").ok());
  ASSERT_TRUE(db->Delete({}, "third key").ok());
  ASSERT_TRUE(db->Flush({}).ok());
  ASSERT_TRUE(db->Put({}, "key", "later").ok());

  db->ReleaseSnapshot(db->GetSnapshot());

  std::uint64_t pending = 1;
  ASSERT_TRUE(db->GetIntProperty(rocksdb::DB::Properties::kCompactionPending, &pending));
  EXPECT_EQ(pending, 0U);
}

}  // namespace
}  // namespace cairn::kv::test
