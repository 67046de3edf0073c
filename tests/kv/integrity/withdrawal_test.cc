#include "kv/integrity/withdrawal.h"

#include <gtest/gtest.h>

#include <chrono>

#include "kv/datadir/finding_file.h"
#include "tests/kv/scripted_group.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::node {
namespace {

using std::chrono::seconds;

class WithdrawalTest : public testing::Test {
 protected:
  const kv::test::TempDirectory directory_;
  kv::test::ScriptedGroup group_;
  kv::Fitness fitness_;
  bool alone_ = false;
  Withdrawal withdrawal_{
      fitness_, group_, {.directory = directory_.path(), .patience = seconds(2), .is_alone = [this] {
                           return alone_;
                         }}};
  std::chrono::steady_clock::time_point now_{seconds(100)};
};

TEST_F(WithdrawalTest, DoesNothingWhileTheDataIsRight) {
  EXPECT_TRUE(withdrawal_.IsFit(now_));
  withdrawal_.Remember();
  EXPECT_EQ(group_.transfers, 0);
  EXPECT_EQ(ReadFinding(directory_.path())->text, "");
}

TEST_F(WithdrawalTest, RemembersWhatWasFound) {
  fitness_.Lose(kv::Fault::kDivergence, "it differs");
  EXPECT_FALSE(withdrawal_.IsFit(now_));
  EXPECT_EQ(ReadFinding(directory_.path())->text, "it differs");
  EXPECT_EQ(ReadFinding(directory_.path())->fault, kv::Fault::kDivergence);
}

TEST_F(WithdrawalTest, HandsLeadershipOverWheneverItHasIt) {
  fitness_.Lose(kv::Fault::kDamage, "a table");
  group_.leads = false;
  withdrawal_.IsFit(now_);
  EXPECT_EQ(group_.transfers, 0) << "it has none";
  group_.leads = true;
  withdrawal_.IsFit(now_);
  withdrawal_.IsFit(now_ + seconds(1));
  EXPECT_EQ(group_.transfers, 1) << "the first try may still succeed";
  withdrawal_.IsFit(now_ + seconds(2));
  EXPECT_EQ(group_.transfers, 2);
}

TEST_F(WithdrawalTest, LeadsOnWhereNobodyElseCould) {
  alone_ = true;
  fitness_.Lose(kv::Fault::kDamage, "a table");
  EXPECT_FALSE(withdrawal_.IsFit(now_));
  EXPECT_EQ(group_.transfers, 0);
}

}  // namespace
}  // namespace cairn::node
