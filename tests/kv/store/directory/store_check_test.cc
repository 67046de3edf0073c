#include "kv/store/directory/store_check.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "kv/store/directory/disk_store_directory.h"
#include "raft/base/status.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::kv::test {
namespace {

namespace fs = std::filesystem;

class StoreChecks : public testing::Test {
 protected:
  StoreChecks() {
    DiskStoreDirectory store_directory(directory_.path(), {});
    const OpenedStore store = *store_directory.OpenCurrent();
    const auto batch = store.kv->NewBatch();
    for (int i = 0; i < 1000; ++i) {
      batch->Put(Family::kRevisions, std::to_string(i), std::string(100, static_cast<char>('a' + i % 26)));
    }
    EXPECT_TRUE(store.kv->Write(*batch).ok());
    EXPECT_TRUE(store.kv->FlushAll().ok());
    const std::vector<std::string> tables = store.kv->Tables();
    EXPECT_EQ(tables.size(), 1U);
    table_ = tables.front();
    EXPECT_TRUE(store.kv->CheckTable(table_).ok());
  }

  void Flip(std::uint64_t offset) const {
    std::fstream file(table_, std::ios::in | std::ios::out | std::ios::binary);
    file.seekg(static_cast<std::streamoff>(offset));
    const char byte = static_cast<char>(file.get() ^ 4);
    file.seekp(static_cast<std::streamoff>(offset));
    file.put(byte);
  }

  TempDirectory directory_;
  std::string table_;
};

TEST_F(StoreChecks, AnIntactStoreHasNoFindings) {
  const absl::StatusOr<StoreCheck> check = CheckStore(directory_.path());
  ASSERT_TRUE(check.ok()) << check.status();
  EXPECT_EQ(check->tables, 1U);
  EXPECT_TRUE(check->damage.empty()) << check->damage.front();
}

TEST_F(StoreChecks, AFlippedBitIsNamedByFileAndOffset) {
  Flip(fs::file_size(table_) / 3);
  const absl::StatusOr<StoreCheck> check = CheckStore(directory_.path());
  ASSERT_TRUE(check.ok()) << check.status();
  ASSERT_EQ(check->damage.size(), 1U);
  EXPECT_NE(check->damage.front().find(table_ + " offset "), std::string::npos) << check->damage.front();
}

TEST_F(StoreChecks, AReadOfDamagedDataFailsAndIsReported) {
  Flip(fs::file_size(table_) / 3);
  std::string told;
  StoreOptions options;
  options.on_damage = [&told](const absl::Status& damage) { told = MessageOf(damage); };
  DiskStoreDirectory store_directory(directory_.path(), options);
  const OpenedStore store = *store_directory.OpenCurrent();
  const auto cursor = store.kv->NewCursor(Family::kRevisions, {.lower = "", .upper = std::nullopt});
  int read = 0;
  for (cursor->Seek(""); cursor->Valid(); cursor->Next()) ++read;
  EXPECT_LT(read, 1000);
  EXPECT_TRUE(absl::IsDataLoss(cursor->status())) << cursor->status();
  EXPECT_NE(told.find(table_), std::string::npos) << told;
}

}  // namespace
}  // namespace cairn::kv::test
