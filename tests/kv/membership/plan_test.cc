#include "kv/membership/plan.h"

#include <gtest/gtest.h>

#include <limits>
#include <string>
#include <vector>

#include "cairn/command.pb.h"
#include "kv/model/errors.h"

namespace cairn::kv {
namespace {

using raft::NodeId;
using Kind = raft::MembershipStep::Kind;

constexpr std::size_t kAnyNumber = std::numeric_limits<std::size_t>::max();

// A cluster as seen by its leader, member 1. By default all members are started, reachable and caught up.
class Plan : public testing::Test {
 protected:
  Members members_;
  raft::GroupStatus raft_{};

  void Voters(std::uint64_t count) {
    for (std::uint64_t id = 1; id <= count; ++id) {
      members_.config.voters.emplace_back(id);
      Add(id);
    }
    raft_.self = NodeId{1};
    raft_.last = raft::Index{100'000};
  }
  MemberInfo& Learner(std::uint64_t id) {
    members_.config.learners.emplace_back(id);
    MemberInfo& info = Add(id);
    info.learner = true;
    return info;
  }
  MemberInfo& Joining(std::uint64_t id) {
    MemberInfo& info = Learner(id);
    info.learner = false;
    info.joining = true;
    return info;
  }
  raft::FollowerStatus& Follower(std::uint64_t id) { return raft_.followers.at(id - 2); }
  MemberInfo& Member(std::uint64_t id) { return members_.members.at(id - 1); }
  [[nodiscard]] ClusterView view() const { return {.members = members_, .raft = raft_}; }

  static MemberToAdd Newcomer(MemberToAdd::As as) {
    return {.id = NodeId{9}, .peer_urls = {"http://new:2380"}, .as = as};
  }
  [[nodiscard]] absl::Status AddingVoter() const {
    return PlanAdd(view(), Newcomer(MemberToAdd::As::kVoter), kAnyNumber).status();
  }
  [[nodiscard]] absl::Status Removing(std::uint64_t id) const {
    return PlanRemove(view(), NodeId{id}).status();
  }
  [[nodiscard]] absl::Status Promoting(std::uint64_t id) const {
    return PlanPromote(view(), NodeId{id}).status();
  }

 private:
  MemberInfo& Add(std::uint64_t id) {
    MemberInfo info{.id = NodeId{id}, .name = "n" + std::to_string(id)};
    info.peer_urls = {"http://n" + std::to_string(id) + ":2380"};
    members_.members.push_back(std::move(info));
    if (id != 1) raft_.followers.push_back({.id = NodeId{id}, .match = raft::Index{100'000}, .active = true});
    return members_.members.back();
  }
};

// The quorum stays what it is until the new member has the log: a voter with nothing would stop a cluster of
// one.
TEST_F(Plan, AVoterIsAddedAsAJoiningLearner) {
  Voters(1);
  const auto change = PlanAdd(view(), Newcomer(MemberToAdd::As::kVoter), kAnyNumber);
  ASSERT_TRUE(change.ok()) << change.status();
  EXPECT_EQ(change->steps, (std::vector<raft::MembershipStep>{{.kind = Kind::kAddLearner, .id = NodeId{9}}}));
  v1::MemberDirectory directory;
  ASSERT_TRUE(directory.ParseFromString(change->context));
  ASSERT_EQ(directory.members_size(), 1);
  EXPECT_TRUE(directory.members(0).joining());
  EXPECT_EQ(directory.members(0).peer_urls(0), "http://new:2380");
}

TEST_F(Plan, AddingAVoterNeedsAStartedQuorumAndAnUnusedUrl) {
  Voters(3);
  EXPECT_TRUE(AddingVoter().ok());
  Member(2).name = "";
  EXPECT_EQ(AddingVoter(), errors::NotEnoughStartedMembers());
  Member(2).name = "n2";
  Member(2).peer_urls.emplace_back("http://new:2380");
  EXPECT_EQ(AddingVoter(), errors::PeerUrlExists());
}

TEST_F(Plan, LearnersThatHaveNotStartedDoNotKeepAVoterOut) {
  Voters(3);
  for (const std::uint64_t id : {4, 5, 6}) Learner(id).name = "";
  EXPECT_TRUE(AddingVoter().ok());
}

TEST_F(Plan, LearnersMayBeLimited) {
  Voters(1);
  Learner(2);
  const MemberToAdd learner = Newcomer(MemberToAdd::As::kLearner);
  EXPECT_TRUE(PlanAdd(view(), learner, 2).ok());
  EXPECT_EQ(PlanAdd(view(), learner, 1).status(), errors::TooManyLearners());
  EXPECT_TRUE(PlanAdd(view(), Newcomer(MemberToAdd::As::kVoter), 1).ok());
}

TEST_F(Plan, RemovalMustLeaveAnActiveQuorum) {
  Voters(3);
  EXPECT_TRUE(Removing(1).ok());  // The leader, too.
  Follower(2).active = false;
  EXPECT_TRUE(Removing(2).ok());  // Who is gone anyway.
  EXPECT_EQ(Removing(3), errors::Unhealthy());
  EXPECT_EQ(Removing(1), errors::Unhealthy());
  EXPECT_EQ(Removing(7), errors::MemberNotFound());
}

TEST_F(Plan, TheOnlyMemberStays) {
  Voters(1);
  EXPECT_EQ(Removing(1), errors::NotEnoughStartedMembers());
}

// Clients see two voters. The first may go as soon as the second votes, so the rejection is temporary.
TEST_F(Plan, TheOnlyVoterCannotBeRemoved) {
  Voters(1);
  Joining(2);
  EXPECT_EQ(Removing(1), errors::Unhealthy());
  members_.config = {.voters = {NodeId{1}, NodeId{2}}, .outgoing = {}, .learners = {}, .learners_next = {}};
  EXPECT_TRUE(Removing(1).ok());
}

TEST_F(Plan, ALearnerCanAlwaysBeRemoved) {
  Voters(1);
  Learner(2);
  Follower(2).active = false;
  EXPECT_TRUE(Removing(2).ok());
}

TEST_F(Plan, OnlyALearnerInSyncIsPromoted) {
  Voters(1);
  Learner(2);
  EXPECT_TRUE(Promoting(2).ok());
  EXPECT_EQ(Promoting(1), errors::NotALearner());
  EXPECT_EQ(Promoting(7), errors::MemberNotFound());
  Follower(2).match = raft::Index{95'000};
  EXPECT_TRUE(Promoting(2).ok());
  Follower(2).match = raft::Index{94'999};  // More than nine tenths, and still too much to wait for.
  EXPECT_EQ(Promoting(2), errors::LearnerNotReady());
  Follower(2).match = raft::Index{100'000};
  Follower(2).active = false;
  EXPECT_EQ(Promoting(2), errors::LearnerNotReady());
}

// In a short log a few entries are much.
TEST_F(Plan, ALearnerInSyncHasNineTenthsOfAShortLog) {
  Voters(1);
  Learner(2);
  raft_.last = raft::Index{100};
  Follower(2).match = raft::Index{90};
  EXPECT_TRUE(Promoting(2).ok());
  Follower(2).match = raft::Index{89};
  EXPECT_EQ(Promoting(2), errors::LearnerNotReady());
}

TEST_F(Plan, ReplacesAVoterInOneChange) {
  Voters(3);
  Learner(4);
  Follower(2).active = false;
  const auto change = PlanReplace(view(), NodeId{2}, NodeId{4});
  ASSERT_TRUE(change.ok()) << change.status();
  EXPECT_EQ(change->steps, (std::vector<raft::MembershipStep>{{.kind = Kind::kAddVoter, .id = NodeId{4}},
                                                              {.kind = Kind::kRemove, .id = NodeId{2}}}));
  Follower(4).match = raft::Index{10};
  EXPECT_EQ(PlanReplace(view(), NodeId{2}, NodeId{4}).status(), errors::LearnerNotReady());
  EXPECT_EQ(PlanReplace(view(), NodeId{2}, NodeId{3}).status(), errors::NotALearner());
  EXPECT_EQ(PlanReplace(view(), NodeId{7}, NodeId{4}).status(), errors::MemberNotFound());
}

TEST_F(Plan, ALearnerCannotBeReplaced) {
  Voters(3);
  Learner(4);
  Learner(5);
  EXPECT_EQ(PlanReplace(view(), NodeId{4}, NodeId{5}).status().code(), absl::StatusCode::kFailedPrecondition);
}

TEST_F(Plan, ReplacementIsIdempotent) {
  Voters(3);
  members_.removed = {NodeId{7}};
  const auto change = PlanReplace(view(), NodeId{7}, NodeId{3});
  ASSERT_TRUE(change.ok()) << change.status();
  EXPECT_TRUE(change->steps.empty());
}

TEST_F(Plan, AJoiningMemberVotesOnceItHasStartedAndCaughtUp) {
  Voters(1);
  MemberInfo& joining = Joining(2);
  EXPECT_EQ(PlanAutoPromote(view()).steps,
            (std::vector<raft::MembershipStep>{{.kind = Kind::kAddVoter, .id = NodeId{2}}}));
  joining.name = "";
  EXPECT_TRUE(PlanAutoPromote(view()).steps.empty());
  joining.name = "n2";
  Follower(2).match = raft::Index{10};
  EXPECT_TRUE(PlanAutoPromote(view()).steps.empty());
}

TEST_F(Plan, AnExplicitLearnerIsNotAutoPromoted) {
  Voters(1);
  Learner(2);
  EXPECT_TRUE(PlanAutoPromote(view()).steps.empty());
}

// Two of three voters are reachable; with a fourth, three of four are, so it may be promoted. If another
// voter becomes unreachable, the change could not be committed.
TEST_F(Plan, AutoPromotionNeedsAnActiveQuorum) {
  Voters(3);
  Joining(4);
  Follower(2).active = false;
  EXPECT_FALSE(PlanAutoPromote(view()).steps.empty());
  Follower(3).active = false;
  EXPECT_TRUE(PlanAutoPromote(view()).steps.empty());
}

}  // namespace
}  // namespace cairn::kv
