#include "kv/integrity/quarantine.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "kv/datadir/repair_files.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::kv {
namespace {

class QuarantineTest : public testing::Test {
 protected:
  const kv::test::TempDirectory directory_;
  kv::CorruptionState corruption_state_;
  Quarantine quarantine_{corruption_state_,
                         {.directory = directory_.path(), .is_only_voter = [] { return false; }}};
};

TEST_F(QuarantineTest, DoesNothingWhileTheDataIsIntact) {
  EXPECT_TRUE(quarantine_.CheckIntact());
  quarantine_.PersistFinding();
  EXPECT_EQ(ReadFinding(directory_.path())->text, "");
}

TEST_F(QuarantineTest, PersistsTheFinding) {
  corruption_state_.MarkCorrupt(kv::CorruptionKind::kDivergence, "it differs");
  EXPECT_FALSE(quarantine_.CheckIntact());
  EXPECT_EQ(ReadFinding(directory_.path())->text, "it differs");
  EXPECT_EQ(ReadFinding(directory_.path())->kind, kv::CorruptionKind::kDivergence);
}

TEST_F(QuarantineTest, RetriesAFailedRecord) {
  corruption_state_.MarkCorrupt(kv::CorruptionKind::kDivergence, "it differs");
  std::filesystem::remove(directory_.path());
  std::ofstream(directory_.path()) << "not a directory";
  EXPECT_FALSE(quarantine_.CheckIntact());
  std::filesystem::remove(directory_.path());
  EXPECT_FALSE(quarantine_.CheckIntact());
  EXPECT_EQ(ReadFinding(directory_.path())->text, "it differs");
}

}  // namespace
}  // namespace cairn::kv
