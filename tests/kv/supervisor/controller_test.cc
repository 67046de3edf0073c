#include "kv/supervisor/controller.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <set>
#include <string>

#include "kv/apply/membership.h"
#include "kv/store/schema/schema.h"
#include "raft/base/status.h"

namespace cairn::kv::supervisor {
namespace {

using raft::NodeId;
using testing::HasSubstr;

class ControllerTest : public testing::Test {
 protected:
  static MemberInfo Host(std::uint64_t number, std::uint64_t id) {
    return {.id = NodeId{id},
            .name = fmt::format("n{}", number),
            .peer_urls = {fmt::format("http://n{}", number)},
            .incarnation = raft::Incarnation{id}};
  }

  void Found(std::uint32_t size) {
    for (std::uint64_t id = 1; id <= size; ++id) {
      members_.config.voters.emplace_back(id);
      members_.members.push_back(Host(id, id));
    }
    members_.declared_size = size;
    Pass(0);
  }

  // Member 1 leads.
  void Pass(int seconds) {
    status_.self = NodeId{1};
    status_.leader = status_.self;
    status_.last = raft::Index{100};
    status_.followers.clear();
    for (const NodeId id : members_.config.All()) {
      const bool runs = !down_.contains(id.value());
      if (id != status_.self)
        status_.followers.push_back({.id = id, .match = runs ? status_.last : raft::Index{}, .active = runs});
    }
    for (int step = 0; step <= 2 * seconds; ++step)
      controller_.Observe(view(), fitness_, now_ += std::chrono::milliseconds(step == 0 ? 0 : 500));
  }

  void Apply(const raft::MembershipChange& change) {
    raft::MemberConfig config = raft::ApplyChange(members_.config, change).value();
    config.outgoing.clear();
    members_ =
        MembersAfter(members_, raft::EncodeMembership({.config = config, .context = change.context})).value();
    Pass(0);
  }

  std::string Enroll(std::uint64_t number, std::uint32_t grow_to = 0) {
    const auto enrollment =
        controller_.PlanEnrollment(view(), {.member = Host(number, ++last_id_), .grow_to = grow_to});
    if (enrollment.ok() && !enrollment->change.steps.empty()) Apply(enrollment->change);
    return std::string(MessageOf(enrollment.status()));
  }

  [[nodiscard]] ClusterView view() const { return {.members = members_, .raft = status_}; }

  Members members_;
  raft::GroupStatus status_;
  std::set<std::uint64_t> down_;
  MemberFitness fitness_;
  MembershipController controller_;
  Time now_{std::chrono::hours(1)};
  std::uint64_t last_id_ = 100;
};

TEST_F(ControllerTest, AHostThatAnOperatorRemovedStaysOutUntilItIsAdded) {
  Found(3);
  Apply(PlanRemove(view(), NodeId{3}).value());
  EXPECT_THAT(Enroll(3), HasSubstr("member add n3 --peer-urls http://n3"));
  EXPECT_FALSE(controller_.PlanEnrollment(view(), {.member = Host(4, 99), .removed_member = NodeId{3}}).ok());
  Apply(PlanAdd(view(), {.id = NodeId{7}, .peer_urls = {"http://n3"}}, 1).value());
  EXPECT_TRUE(members_.retired.empty());
}

TEST_F(ControllerTest, ARemovalIsForgottenOnceAnotherMemberHasTheUrl) {
  Found(4);
  Apply(PlanRemove(view(), NodeId{4}).value());
  members_.members.front().peer_urls = {"http://n4"};
  Apply(PlanRemove(view(), NodeId{3}).value());
  ASSERT_EQ(members_.retired.size(), 1u);
  EXPECT_EQ(members_.retired.front().id, NodeId{3});
}

TEST_F(ControllerTest, ItsPlaceIsFreeForAnotherHost) {
  Found(3);
  Apply(PlanRemove(view(), NodeId{3}).value());
  EXPECT_EQ(Enroll(4), "");
}

TEST_F(ControllerTest, AnEarlierReleaseHasTheSameDigestWithoutTheRecordOfARemoval) {
  Found(3);
  Apply(PlanRemove(view(), NodeId{3}).value());
  EXPECT_EQ(schema::DecodeMembers(schema::EncodeMembers(members_)).value(), members_);
  Members forgotten = members_;
  forgotten.retired.clear();
  EXPECT_NE(forgotten, members_);
  EXPECT_EQ(schema::HashOfMembers(forgotten), schema::HashOfMembers(members_));
}

TEST_F(ControllerTest, AHostThatLeftInAResizeReturns) {
  Found(3);
  members_.declared_size = 2;
  Apply(controller_.PlanNext(view()).change);
  EXPECT_THAT(Enroll(3), HasSubstr("declared size of 2"));
  members_.declared_size = 3;
  EXPECT_EQ(Enroll(3), "");
}

TEST_F(ControllerTest, ADroppedLearnerMayApplyAgainButAReplacedVoterMayNot) {
  const auto namesake = [](std::uint64_t id) {
    MemberInfo member = Host(3, id);
    member.peer_urls = {"http://elsewhere"};
    return member;
  };
  Found(3);
  down_ = {3};
  Pass(11);
  Apply(controller_.PlanEnrollment(view(), {.member = namesake(50)}).value().change);
  down_.clear();
  Pass(1);
  const MembershipController::Action drop = controller_.PlanNext(view());
  ASSERT_EQ(drop.evidence, "its predecessor has returned");
  Apply(drop.change);

  down_ = {3};
  Pass(11);
  const Applicant as_voter{.member = namesake(51), .removed_member = NodeId{50}};
  EXPECT_THAT(std::string(MessageOf(controller_.PlanEnrollment(view(), as_voter).status())),
              HasSubstr("has taken its place"));
  const Applicant as_learner{.member = namesake(51), .former_members = {NodeId{50}}};
  EXPECT_EQ(controller_.PlanEnrollment(view(), as_learner).status(), absl::OkStatus());
}

TEST_F(ControllerTest, OnlyANewcomerWithoutAPlaceRaisesTheSize) {
  Found(4);
  Apply(PlanRemove(view(), NodeId{4}).value());
  EXPECT_THAT(Enroll(4, 7), HasSubstr("an operator has removed it"));
  EXPECT_EQ(Enroll(5, 7), "");
  down_ = {3};
  Pass(2);
  EXPECT_EQ(Enroll(3, 7), "");
  for (const std::uint32_t size : {3u, 4u, 16u})
    EXPECT_THAT(Enroll(6, size), HasSubstr("declared size of 4"));
  EXPECT_EQ(controller_.TakeGrowth(view()), std::nullopt);
  EXPECT_THAT(Enroll(6, 7), HasSubstr("raising"));
  EXPECT_EQ(controller_.TakeGrowth(view()), 7u);
  EXPECT_EQ(controller_.TakeGrowth(view()), std::nullopt);
}

TEST_F(ControllerTest, AHostThatRestartsDuringAShrinkDoesNotUndoIt) {
  Found(3);
  EXPECT_THAT(Enroll(4, 5), HasSubstr("raising"));
  members_.declared_size = 2;
  Pass(0);
  EXPECT_EQ(controller_.TakeGrowth(view()), std::nullopt);
  Pass(100);
  Apply(controller_.PlanNext(view()).change);
  Pass(59);
  EXPECT_THAT(Enroll(3, 3), HasSubstr("has just shrunk"));
  EXPECT_EQ(controller_.TakeGrowth(view()), std::nullopt);
  Pass(1);
  EXPECT_THAT(Enroll(3, 3), HasSubstr("raising"));
  EXPECT_EQ(controller_.TakeGrowth(view()), 3u);
}

TEST_F(ControllerTest, AShrinkKeepsNoDeadVoterInPlaceOfAHealthyOne) {
  Found(5);
  members_.declared_size = 3;
  down_ = {2};
  Pass(1);
  EXPECT_THAT(controller_.PlanNext(view()).obstacle, HasSubstr("n5 cannot leave while n2, which stays"));
  Apply(PlanRemove(view(), NodeId{2}).value());
  Apply(controller_.PlanNext(view()).change);
  EXPECT_EQ(members_.config.voters, (std::vector{NodeId{1}, NodeId{3}, NodeId{4}}));
}

TEST_F(ControllerTest, ASlowSuccessorVotesButASlowSecondVoterWaits) {
  Found(3);
  down_ = {3};
  Pass(2);
  ASSERT_EQ(Enroll(3), "");
  fitness_.slow = {NodeId{last_id_}};
  Pass(0);
  EXPECT_EQ(controller_.PlanNext(view()).change.steps.size(), 2u);

  members_ = {};
  Found(1);
  members_.declared_size = 2;
  ASSERT_EQ(Enroll(2), "");
  fitness_.slow = {NodeId{last_id_}};
  Pass(0);
  EXPECT_FALSE(controller_.PlanNext(view()).acts());
}

TEST_F(ControllerTest, AHostThatFailsAtEachStartGetsFewIdsInANight) {
  Found(3);
  down_ = {3};
  for (int second = 0; second < 9 * 3600; second += 2) {
    down_.insert(last_id_ + 1);
    if (!Enroll(3).empty()) down_.erase(last_id_);
    Pass(2);
  }
  EXPECT_LT(members_.removed.size(), 70u);
  EXPECT_THAT(controller_.backoff().Delayed(now_), testing::ElementsAre("n3"));
}

TEST_F(ControllerTest, SoDoesOneThatLosesItsDiskAfterEachPromotion) {
  Found(3);
  down_ = {3};
  int joins = 0;
  for (int second = 0; second < 9 * 3600; second += 2) {
    Pass(2);
    if (!Enroll(3).empty()) continue;
    ++joins;
    Apply(controller_.PlanNext(view()).change);
    down_.insert(last_id_);
  }
  EXPECT_GE(joins, JoinBackoff::kBurst);
  EXPECT_LT(joins, 110);
}

}  // namespace
}  // namespace cairn::kv::supervisor
