#include "kv/integrity/quarantine.h"

#include <gtest/gtest.h>

#include <chrono>

#include "kv/datadir/finding_file.h"
#include "tests/kv/scripted_group.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::kv {
namespace {

using std::chrono::seconds;

class QuarantineTest : public testing::Test {
 protected:
  const kv::test::TempDirectory directory_;
  kv::test::ScriptedGroup group_;
  kv::CorruptionState corruption_state_;
  bool alone_ = false;
  Quarantine quarantine_{corruption_state_,
                         group_,
                         {.directory = directory_.path(),
                          .transfer_interval = seconds(2),
                          .is_only_voter = [this] { return alone_; }}};
  std::chrono::steady_clock::time_point now_{seconds(100)};
};

TEST_F(QuarantineTest, DoesNothingWhileTheDataIsIntact) {
  EXPECT_TRUE(quarantine_.CheckIntact(now_));
  quarantine_.PersistFinding();
  EXPECT_EQ(group_.transfers, 0);
  EXPECT_EQ(ReadFinding(directory_.path())->text, "");
}

TEST_F(QuarantineTest, PersistsTheFinding) {
  corruption_state_.MarkCorrupt(kv::CorruptionKind::kDivergence, "it differs");
  EXPECT_FALSE(quarantine_.CheckIntact(now_));
  EXPECT_EQ(ReadFinding(directory_.path())->text, "it differs");
  EXPECT_EQ(ReadFinding(directory_.path())->kind, kv::CorruptionKind::kDivergence);
}

TEST_F(QuarantineTest, TransfersLeadershipWheneverItLeads) {
  corruption_state_.MarkCorrupt(kv::CorruptionKind::kDamage, "a table");
  group_.leads = false;
  quarantine_.CheckIntact(now_);
  EXPECT_EQ(group_.transfers, 0) << "it has none";
  group_.leads = true;
  quarantine_.CheckIntact(now_);
  quarantine_.CheckIntact(now_ + seconds(1));
  EXPECT_EQ(group_.transfers, 1) << "the first try may still succeed";
  quarantine_.CheckIntact(now_ + seconds(2));
  EXPECT_EQ(group_.transfers, 2);
}

TEST_F(QuarantineTest, TheOnlyVoterKeepsLeadership) {
  alone_ = true;
  corruption_state_.MarkCorrupt(kv::CorruptionKind::kDamage, "a table");
  EXPECT_FALSE(quarantine_.CheckIntact(now_));
  EXPECT_EQ(group_.transfers, 0);
}

}  // namespace
}  // namespace cairn::kv
