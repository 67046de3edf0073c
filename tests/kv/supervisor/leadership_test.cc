#include <gtest/gtest.h>

#include <cstdint>

#include "tests/kv/supervisor/supervisors.h"

namespace cairn::kv::supervisor {
namespace {

class Health : public Supervisors {
 protected:
  Health() {
    StartAll();
    Pass(1);
  }
};

class Priority : public Supervisors {};

TEST_F(Health, AStalledLeaderHandsOverToAMemberInSyncAndRecovers) {
  lagging_ = 2;
  all_[0].trouble.stalled = true;
  Pass(2);
  EXPECT_FALSE(ever_degraded_);
  Pass(2);
  EXPECT_EQ(leader_, 1u);
  EXPECT_EQ(all_[0].level, Degradation::Level::kStalled);
  all_[0].trouble = {};
  Pass(1);
  EXPECT_EQ(all_[0].level, Degradation::Level::kSlow);
  Pass(6);
  EXPECT_EQ(all_[0].level, Degradation::Level::kNone);
}

TEST_F(Health, AFollowerWithAnotherSymptomDoesNotKeepAStalledLeader) {
  all_[2].trouble.delay_ms = 80;
  Pass(1);
  all_[0].trouble.stalled = true;
  Pass(10);
  EXPECT_EQ(leader_, 1u);
  EXPECT_EQ(all_[2].level, Degradation::Level::kSlow);
}

TEST_F(Health, ALargeRequestMayTakeLongerOnOneMember) {
  for (Process& member : all_) member.trouble.stalled = true;
  Pass(2);
  all_[1].trouble = all_[2].trouble = {};
  Pass(4);
  EXPECT_FALSE(ever_degraded_);
}

TEST_F(Health, AStarvedLeaderHandsOverButABusyOneDoesNot) {
  all_[0].trouble = {.delay_ms = 80, .cpu_ms = 200};
  Pass(60);
  EXPECT_FALSE(ever_degraded_);
  all_[0].trouble.cpu_ms = 10;
  Pass(6);
  EXPECT_EQ(transfers_, 1);
  EXPECT_EQ(all_[0].level, Degradation::Level::kSlow);
}

TEST_F(Health, WaitingInTheRunQueueIsStarvationAlsoWithPunctualTimers) {
  all_[0].trouble.run_queue_ms = 14;
  Pass(6);
  EXPECT_EQ(transfers_, 1);
}

TEST_F(Health, NothingMovesWhenAllAreStarved) {
  for (Process& member : all_) member.trouble.delay_ms = 80;
  Pass(600);
  for (Process& member : all_) member.trouble = {};
  Pass(10);
  EXPECT_FALSE(ever_degraded_);
}

TEST_F(Health, StarvationThatFollowsTheLeadershipMovesItOnce) {
  of_any_leader_ = Trouble{.delay_ms = 80};
  Pass(3600);
  EXPECT_EQ(transfers_, 1);
  for (const Process& member : all_) EXPECT_EQ(member.level, Degradation::Level::kNone);
}

TEST_F(Health, AFollowerWhoseLogHangsServesUntilItFallsBehind) {
  all_[2].trouble.log_stalled = true;
  Pass(10);
  EXPECT_EQ(all_[2].level, Degradation::Level::kSlow);
  all_[0].lineage.Installed({.term = {}, .index = raft::Index{100'001}});
  Pass(3);
  EXPECT_EQ(all_[2].level, Degradation::Level::kStalled);
}

TEST_F(Health, ACorruptLeaderHandsOverToAnIntactMemberAndTheLastOneStays) {
  all_[2].facts.is_corrupt = true;
  Pass(1);
  all_[0].facts.is_corrupt = true;
  Pass(1);
  EXPECT_EQ(leader_, 1u);
  all_[1].facts.is_corrupt = true;
  Pass(10);
  EXPECT_EQ(transfers_, 1);
}

TEST_F(Health, ALeaderWithoutTheFollowFlagHandsOverToAMemberThatHasIt) {
  all_[2].facts.lacks_follow_flag = true;
  Pass(1);
  all_[0].facts.lacks_follow_flag = true;
  Pass(60);
  EXPECT_EQ(leader_, 1u);
  EXPECT_EQ(transfers_, 1);
}

TEST_F(Health, ALeaderThatIsCutOffFromEtcdHandsOverOnlyToAMemberThatReachesIt) {
  all_[0].facts.reaches_etcd = false;
  Pass(60);
  EXPECT_EQ(transfers_, 0);
  all_[1].facts.reaches_etcd = true;
  Pass(60);
  EXPECT_EQ(leader_, 1u);
  EXPECT_EQ(transfers_, 1);
}

TEST_F(Priority, ThePreferredMemberLeadsOnlyOnceItReachesEtcd) {
  StartAll([](std::uint64_t id, Options& options) { options.priority = id == 2 ? 10 : 0; });
  all_[0].facts.reaches_etcd = true;
  Pass(60);
  EXPECT_EQ(transfers_, 0);
  all_[1].facts.reaches_etcd = true;
  Pass(60);
  EXPECT_EQ(leader_, 1u);
}

TEST_F(Health, StarvationCutsNoMemberOffButAStallMay) {
  cut_.emplace(1, 2);
  all_[0].trouble.delay_ms = 80;
  Pass(20);
  EXPECT_EQ(transfers_, 0);
  all_[0].trouble = {.stalled = true};
  Pass(5);
  EXPECT_EQ(transfers_, 1);
}

TEST_F(Priority, ThePreferredMemberLeadsOnlyOnceItReachesAll) {
  StartAll([](std::uint64_t id, Options& options) { options.priority = id == 2 ? 10 : 0; });
  cut_.emplace(1, 2);
  Pass(60);
  EXPECT_EQ(leader_, 0u);
  cut_.clear();
  Pass(5);
  EXPECT_EQ(leader_, 1u);
}

TEST_F(Priority, TheHighestInSyncLeadsAfterADelay) {
  StartAll([](std::uint64_t id, Options& options) { options.priority = static_cast<std::int64_t>(id) - 1; });
  lagging_ = 2;
  Pass(9);
  EXPECT_EQ(leader_, 0u);
  Pass(60);
  EXPECT_EQ(leader_, 1u);
  lagging_.reset();
  Pass(60);
  EXPECT_EQ(leader_, 2u);
  EXPECT_EQ(transfers_, 2);
  for (Process& member : all_) member.calls = 0;
  Pass(60);
  for (const Process& member : all_) EXPECT_EQ(member.calls, 0);
}

TEST_F(Priority, APreferredMemberThatStallsWheneverItLeadsBacksOff) {
  StartAll([](std::uint64_t id, Options& options) { options.priority = id == 1 ? 1 : 0; });
  for (int second = 0; second < 3600; ++second) {
    all_[0].trouble.stalled = leader_ == 0;
    Pass(1);
  }
  EXPECT_GT(transfers_, 2);
  EXPECT_LT(transfers_, 20);
}

}  // namespace
}  // namespace cairn::kv::supervisor
