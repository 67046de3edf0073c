#include "kv/health/health_policy.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <optional>
#include <vector>

namespace cairn::kv::health {
namespace {

using std::chrono::milliseconds;

// Three members whose counters follow their `trouble`. A transfer succeeds at once.
class Health : public testing::Test {
 protected:
  struct Trouble {
    bool stalled = false;
    int delay_ms = 0;
    int cpu_ms = 10;  // Per sample.
    int run_queue_ms = 0;
  };
  struct Member {
    HealthPolicy policy{0};
    Trouble trouble = {};
    Sample sample = {.duties = {{.name = "applying"}}};
    Degradation::Level level = Degradation::Level::kNone;
  };

  void Pass(int seconds) {
    for (int step = 0; step < 4 * seconds; ++step) {
      now_ += kSampleInterval;
      for (std::size_t i = 0; i < members_.size(); ++i) Step(i);
    }
  }

  void Step(std::size_t i) {
    Member& member = members_[i];
    const Trouble trouble = i == leader_ ? of_any_leader_.value_or(member.trouble) : member.trouble;
    member.sample.time = now_;
    member.sample.duties[0].progress += trouble.stalled ? 0 : 1;
    ++member.sample.timer_wakeups;
    ++member.sample.time_slices;
    member.sample.run_queue_wait += milliseconds(trouble.run_queue_ms);
    member.sample.timer_delay += milliseconds(trouble.delay_ms);
    member.sample.cpu_time += milliseconds(trouble.cpu_ms);
    const raft::GroupStatus status = StatusOf(i);
    member.policy.AddSample(member.sample, status, /*serves=*/true);
    const bool asks = member.policy.wants_reports();
    for (Member& other : members_) {
      if (!asks || &other == &member) continue;
      other.policy.AddReport(member.policy.own_report());
      member.policy.AddReport(other.policy.own_report());
    }
    const auto decision = member.policy.Decide({.members = Members(), .raft = status});
    member.level = decision.level;
    ever_degraded_ |= decision.level != Degradation::Level::kNone;
    if (!decision.transfer_to) return;
    leader_ = decision.transfer_to->value() - 1;
    ++transfers_;
  }

  [[nodiscard]] raft::GroupStatus StatusOf(std::size_t i) const {
    raft::GroupStatus status;
    status.self = raft::NodeId{i + 1};
    status.leader = raft::NodeId{leader_ + 1};
    status.last = raft::Index{100'000};
    for (std::size_t each = 0; each < members_.size(); ++each) {
      status.config.voters.emplace_back(each + 1);
      if (i == leader_ && each != i)
        status.followers.push_back({.id = raft::NodeId{each + 1},
                                    .match = each == lagging_ ? raft::Index{1} : status.last,
                                    .active = true});
    }
    return status;
  }

  std::vector<Member> members_ = std::vector<Member>(3);
  std::optional<Trouble> of_any_leader_;
  std::optional<std::size_t> lagging_;
  Time now_ = Time(std::chrono::hours(1));
  std::size_t leader_ = 0;
  int transfers_ = 0;
  bool ever_degraded_ = false;
};

TEST_F(Health, AStalledLeaderHandsOverToAMemberInSyncAndRecovers) {
  lagging_ = 2;
  members_[0].trouble.stalled = true;
  Pass(2);
  EXPECT_FALSE(ever_degraded_);
  Pass(2);
  EXPECT_EQ(leader_, 1u);
  EXPECT_EQ(members_[0].level, Degradation::Level::kStalled);
  members_[0].trouble = {};
  Pass(1);
  EXPECT_EQ(members_[0].level, Degradation::Level::kSlow);
  Pass(6);
  EXPECT_EQ(members_[0].level, Degradation::Level::kNone);
}

TEST_F(Health, AFollowerWithAnotherSymptomDoesNotKeepAStalledLeader) {
  members_[2].trouble.delay_ms = 80;
  Pass(1);
  members_[0].trouble.stalled = true;
  Pass(10);
  EXPECT_EQ(leader_, 1u);
  EXPECT_EQ(members_[2].level, Degradation::Level::kSlow);
}

TEST_F(Health, ALargeRequestMayTakeLongerOnOneMember) {
  for (Member& member : members_) member.trouble.stalled = true;
  Pass(2);
  members_[1].trouble = members_[2].trouble = {};
  Pass(4);
  EXPECT_FALSE(ever_degraded_);
}

TEST_F(Health, AStarvedLeaderHandsOverButABusyOneDoesNot) {
  members_[0].trouble = {.delay_ms = 80, .cpu_ms = 200};
  Pass(60);
  EXPECT_FALSE(ever_degraded_);
  members_[0].trouble.cpu_ms = 10;
  Pass(6);
  EXPECT_EQ(transfers_, 1);
  EXPECT_EQ(members_[0].level, Degradation::Level::kSlow);
}

TEST_F(Health, WaitingInTheRunQueueIsStarvationAlsoWithPunctualTimers) {
  members_[0].trouble.run_queue_ms = 14;
  Pass(6);
  EXPECT_EQ(transfers_, 1);
}

TEST_F(Health, NothingMovesWhenAllAreStarved) {
  for (Member& member : members_) member.trouble.delay_ms = 80;
  Pass(600);
  for (Member& member : members_) member.trouble = {};
  Pass(10);
  EXPECT_FALSE(ever_degraded_);
}

TEST_F(Health, StarvationThatFollowsTheLeadershipMovesItOnce) {
  of_any_leader_ = Trouble{.delay_ms = 80};
  Pass(3600);
  EXPECT_EQ(transfers_, 1);
  for (const Member& member : members_) EXPECT_EQ(member.level, Degradation::Level::kNone);
}

TEST_F(Health, TheHighestPriorityInSyncLeadsAfterADelay) {
  members_[1].policy = HealthPolicy(1);
  members_[2].policy = HealthPolicy(2);
  lagging_ = 2;
  Pass(9);
  EXPECT_EQ(leader_, 0u);
  Pass(60);
  EXPECT_EQ(leader_, 1u);
  lagging_.reset();
  Pass(60);
  EXPECT_EQ(leader_, 2u);
  EXPECT_EQ(transfers_, 2);
  for (const Member& member : members_) EXPECT_FALSE(member.policy.wants_reports());
}

TEST_F(Health, APreferredMemberThatStallsWheneverItLeadsBacksOff) {
  members_[0].policy = HealthPolicy(1);
  for (int second = 0; second < 3600; ++second) {
    members_[0].trouble.stalled = leader_ == 0;
    Pass(1);
  }
  EXPECT_GT(transfers_, 2);
  EXPECT_LT(transfers_, 20);
}

}  // namespace
}  // namespace cairn::kv::health
