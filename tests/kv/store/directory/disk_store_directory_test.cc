#include "kv/store/directory/disk_store_directory.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <memory>
#include <string>

#include "raft/base/files.h"
#include "raft/base/status.h"
#include "tests/kv/store/file_observer.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::kv::test {
namespace {

namespace fs = std::filesystem;

class DiskStoreDirectoryTest : public testing::Test {
 protected:
  DiskStoreDirectoryTest() {
    options_.block_cache_bytes = 1 << 20;
    options_.memtable_bytes = 1 << 20;
  }

  absl::StatusOr<OpenedStore> Open() { return DiskStoreDirectory(root_, options_).OpenCurrent(); }

  // A store that holds `value`, made current.
  void MakeStore(const std::string& value) {
    const absl::StatusOr<OpenedStore> store = Open();
    ASSERT_TRUE(store.ok()) << store.status();
    const auto batch = store->kv->NewBatch();
    batch->Put(Family::kMeta, "value", value);
    ASSERT_TRUE(store->kv->Write(*batch).ok());
    ASSERT_TRUE(store->kv->FlushAll().ok());
  }
  static std::string ValueOf(const absl::StatusOr<OpenedStore>& store) {
    if (!store.ok()) return store.status().ToString();
    const auto value = *store->kv->Get(Family::kMeta, "value");
    return value == nullptr ? "(empty)" : std::string(value->bytes());
  }
  void PointTo(const std::string& name) { std::ofstream(root_ + "/CURRENT") << name << "\n"; }

  const TempDirectory directory_;
  const std::string root_ = directory_.path();
  StoreOptions options_;
};

TEST_F(DiskStoreDirectoryTest, CreatesAnEmptyStoreEvenAfterACrashDuringCreation) {
  EXPECT_EQ(ValueOf(Open()), "(empty)");
  fs::remove_all(root_);
  fs::create_directories(root_ + "/store-000001");
  EXPECT_EQ(ValueOf(Open()), "(empty)") << "before CURRENT was written";
  fs::remove_all(root_);
  fs::create_directories(root_ + "/store-000001");
  PointTo("store-000001");
  EXPECT_EQ(ValueOf(Open()), "(empty)") << "before RocksDB had made its store";
}

TEST_F(DiskStoreDirectoryTest, RemovesNothingIfCurrentNamesNoStore) {
  MakeStore("precious");
  PointTo("store-000007");
  EXPECT_EQ(Open().status().code(), absl::StatusCode::kDataLoss) << Open().status();
  PointTo("");
  EXPECT_EQ(Open().status().code(), absl::StatusCode::kDataLoss) << Open().status();
  fs::remove(root_ + "/CURRENT");
  EXPECT_EQ(Open().status().code(), absl::StatusCode::kDataLoss) << Open().status();
  fs::create_directories(root_ + "/store-000007");
  PointTo("store-000007");
  EXPECT_EQ(Open().status().code(), absl::StatusCode::kDataLoss) << "an empty one beside it";
  PointTo("store-000001");
  EXPECT_EQ(ValueOf(Open()), "precious");
}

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
