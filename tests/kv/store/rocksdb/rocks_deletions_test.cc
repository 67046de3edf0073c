#include "kv/store/rocksdb/rocks_deletions.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "kv/store/rocksdb/rocks_kv.h"
#include "raft/base/rng.h"
#include "tests/eventually.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::kv::test {
namespace {

TEST(DeletionFront, CutsBehindTheLastDeletedKeyAndNeverMovesBack) {
  DeletionFront front;
  front.MoveTo("c");
  front.MoveTo("a");
  const std::unique_ptr<rocksdb::SstPartitioner> cut = front.CreatePartitioner({});
  EXPECT_TRUE(cut->CanDoTrivialMove("a", "c"));
  EXPECT_FALSE(cut->CanDoTrivialMove("c", "d"));
  EXPECT_TRUE(cut->CanDoTrivialMove("d", "e"));
}

// Two tables at the lowest level, each far larger than the first: one of old rows, and one that stays.
class DeletedHistory : public testing::Test {
 protected:
  static constexpr int kRows = 1000;
  static constexpr std::size_t kValueBytes = 1000;
  static constexpr std::size_t kTableBytes = kRows * kValueBytes;

  static std::string Key(char group, int row) { return fmt::format("{}{:04}", group, row); }

  void SetUp() override {
    for (const char group : {'a', 'c'}) {
      for (int row = 0; row < kRows; ++row) batch_->Put(Family::kRevisions, Key(group, row), Noise());
    }
    batch_->Delete(Family::kRevisions, "b");
    ASSERT_TRUE(kv_->Write(*batch_).ok());
    batch_->Clear();
    std::atomic<bool> cancelled = false;
    // Twice: the first may find that the table has just moved down, whole.
    for (int i = 0; i < 2; ++i) ASSERT_TRUE(kv_->CompactAll(cancelled).ok());
    std::vector<std::string> large = kv_->Tables();
    std::erase_if(large,
                  [](const std::string& path) { return std::filesystem::file_size(path) < kTableBytes; });
    ASSERT_EQ(large.size(), 2U);
    staying_ = std::ranges::max(large);
  }

  std::string Noise() {
    std::string value(kValueBytes, 0);
    for (char& byte : value) byte = static_cast<char>(rng_.Next());
    return value;
  }

  // Flushes the batch together with a new row. Nothing else is asked of RocksDB.
  void ExpectOnlyTheOldTableToGo() {
    batch_->Put(Family::kRevisions, Key('d', 0), Noise());
    ASSERT_TRUE(kv_->Write(*batch_).ok());
    ASSERT_TRUE(kv_->FlushAll().ok());
    ASSERT_TRUE(Eventually([this] { return kv_->bytes_on_disk() <= 3 * kTableBytes / 2; }))
        << "what was deleted stays on the disk";
    EXPECT_THAT(kv_->Tables(), testing::Contains(staying_));
  }

  Rng rng_{1};
  const TempDirectory directory_;
  const std::unique_ptr<OrderedKv> kv_ = OpenRocksKv(directory_.path(), {.memtable_bytes = 64 << 10}).value();
  const std::unique_ptr<WriteBatch> batch_ = kv_->NewBatch();
  std::string staying_;
};

TEST_F(DeletedHistory, RowsLeaveTheDiskAndWhatIsNewerIsNotRewritten) {
  for (int row = 0; row < kRows; ++row) batch_->Delete(Family::kRevisions, Key('a', row));
  ExpectOnlyTheOldTableToGo();
}

TEST_F(DeletedHistory, ARangeDeletionLeavesTheDiskWithoutRewrites) {
  batch_->DeleteRange(Family::kRevisions, Key('a', 0), Key('a', kRows));
  ExpectOnlyTheOldTableToGo();
}

}  // namespace
}  // namespace cairn::kv::test
