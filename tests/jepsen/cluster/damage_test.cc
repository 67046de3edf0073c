#include "jepsen/cluster/damage.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>

#include "tests/kv/store/temp_directory.h"

namespace cairn::jepsen {
namespace {

constexpr std::size_t kSector = 512;

class DamageTest : public testing::Test {
 protected:
  DamageTest() { std::filesystem::create_directories(data_); }

  void Write(const std::string& name, const std::string& content) const {
    std::ofstream(data_ + "/" + name, std::ios::binary) << content;
  }
  std::string Read(const std::string& name) const {
    std::ifstream file(data_ + "/" + name, std::ios::binary);
    return {std::istreambuf_iterator<char>(file), {}};
  }

  const kv::test::TempDirectory directory_;
  const std::string root_ = directory_.path();
  const std::string data_ = root_ + "/data";
  Rng rng_{1};
};

TEST_F(DamageTest, APowerLossLeavesEachSectorOldOrNew) {
  const std::string synced(100 * kSector, 's');
  Write("log", synced + std::string(100 * kSector, 'o'));
  std::filesystem::create_hard_link(data_ + "/log", data_ + "/its-other-name");  // As tables have.
  const auto writes = UnsyncedWrites::Since(data_, root_ + "/copy");
  ASSERT_TRUE(writes.ok());
  Write("log", synced + std::string(100 * kSector, 'n'));
  Write("new", std::string(100 * kSector, 'n'));
  const absl::StatusOr<std::size_t> lost = (*writes)->DropSectors(rng_);
  ASSERT_TRUE(lost.ok());
  EXPECT_GT(*lost, 50U);

  const std::string log = Read("log");
  EXPECT_EQ(log.substr(0, synced.size()), synced);
  std::size_t old = 0;
  for (std::size_t at = synced.size(); at < log.size(); at += kSector) {
    const std::string sector = log.substr(at, kSector);
    EXPECT_EQ(sector, std::string(kSector, sector[0]));
    old += sector[0] == 'o' ? 1 : 0;
  }
  EXPECT_GT(old, 20U);
  EXPECT_LT(old, 80U);
  // What was never synced may be there in part, or be zeros.
  EXPECT_NE(Read("new").find('\0'), std::string::npos);
}

TEST_F(DamageTest, BitFlipsHitWrittenData) {
  const std::string written =
      std::string(50 * kSector, '\0') + std::string(kSector, 'x') + std::string(50 * kSector, '\0');
  Write("a.log", written);
  Write("LOCK", "untouched");
  ASSERT_TRUE(DamageFile(data_, ".log", DamageKind::kBitFlips, rng_).ok());
  const std::string now = Read("a.log");
  EXPECT_EQ(now.size(), written.size());
  EXPECT_NE(now.substr(50 * kSector, kSector), std::string(kSector, 'x'));
  EXPECT_EQ(now.substr(0, 50 * kSector), written.substr(0, 50 * kSector));
  EXPECT_EQ(Read("LOCK"), "untouched");
}

TEST_F(DamageTest, AZeroedBlockKeepsTheSizeAndCanBeUndone) {
  Write("a.sst", "table");
  const auto damage = DamageFile(data_, ".sst", DamageKind::kZeroedBlock, rng_);
  ASSERT_TRUE(damage.ok());
  EXPECT_EQ(Read("a.sst"), std::string(5, '\0'));
  EXPECT_TRUE(damage->undo());
  EXPECT_EQ(Read("a.sst"), "table");
}

TEST_F(DamageTest, TruncationRemovesDataOfAnAlmostEmptySegment) {
  Write("a.log", "entry" + std::string(4 << 20, '\0'));
  ASSERT_TRUE(DamageFile(data_, ".log", DamageKind::kTruncatedFile, rng_).ok());
  EXPECT_LT(Read("a.log").size(), 5U);
}

TEST_F(DamageTest, OnlyAFileWithTheExtensionGoesMissing) {
  Write("a.log", "entry");
  EXPECT_TRUE(absl::IsNotFound(DamageFile(data_, ".sst", DamageKind::kMissingFile, rng_).status()));
  ASSERT_TRUE(DamageFile(data_, ".log", DamageKind::kMissingFile, rng_).ok());
  EXPECT_TRUE(std::filesystem::is_empty(data_));
}

}  // namespace
}  // namespace cairn::jepsen
