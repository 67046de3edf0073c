#include "cmd/cairnctl/commands/member/replace_planner.h"

#include <gtest/gtest.h>

#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr char kOldUrl[] = "http://old:2380";
constexpr char kNewUrl[] = "http://new:2380";

// A cluster of a (0xa1), b (0xb2) and c (0xc3); what is done to it is what the steps ask for.
class FakeMembers {
 public:
  FakeMembers() {
    Add(0xa1, "a", "http://a:2380");
    Add(0xb2, "b", "http://b:2380");
    Add(0xc3, "c", kOldUrl);
  }

  pb::Member& Add(std::uint64_t id, const std::string& name, const std::string& url) {
    pb::Member& member = *list.add_members();
    member.set_id(id);
    member.set_name(name);
    member.add_peerurls(url);
    return member;
  }
  pb::Member& AddLearner(std::uint64_t id, const std::string& name, const std::string& url) {
    pb::Member& member = Add(id, name, url);
    member.set_islearner(true);
    return member;
  }
  void Remove(std::uint64_t id) {
    for (int i = 0; i < list.members_size(); ++i) {
      if (list.members(i).id() == id) list.mutable_members()->DeleteSubrange(i, 1);
    }
  }
  pb::Member& operator[](std::uint64_t id) {
    for (pb::Member& member : *list.mutable_members()) {
      if (member.id() == id) return member;
    }
    ADD_FAILURE() << "no member " << id;
    return *list.add_members();
  }

  absl::StatusOr<ReplacePlan> Next(const std::string& old_member, const std::string& url,
                                   bool healthy = false) const {
    return ReplacePlanner(old_member, url, {.endpoints = "e"}).Next(list, [healthy](const pb::Member&) {
      return healthy;
    });
  }
  std::string Rejection(const std::string& old_member, const std::string& url, bool healthy = false) const {
    return std::string(MessageOf(Next(old_member, url, healthy).status()));
  }

  pb::MemberListResponse list;
};

#define EXPECT_SAYS(text, part) EXPECT_NE((text).find(part), std::string::npos) << (text)

TEST(ReplacePlanner, DerivesEachStepFromTheMembership) {
  // By id and by name; each step comes from a new object, as after kill -9.
  for (const std::string old_member : {"c3", "c"}) {
    FakeMembers members;
    auto plan = members.Next(old_member, kNewUrl);
    ASSERT_TRUE(plan.ok()) << plan.status();
    EXPECT_EQ(plan->step, ReplaceStep::kAddLearner);
    EXPECT_EQ(plan->old_member.id(), 0xc3U);

    members.AddLearner(0xd4, "", kNewUrl);
    plan = members.Next(old_member, kNewUrl);
    ASSERT_TRUE(plan.ok()) << plan.status();
    EXPECT_EQ(plan->step, ReplaceStep::kAwaitStart);

    members[0xd4].set_name("c");  // It has started, under the name of the old one.
    plan = members.Next(old_member, kNewUrl);
    ASSERT_TRUE(plan.ok()) << plan.status();
    EXPECT_EQ(plan->step, ReplaceStep::kSwap);
    EXPECT_EQ(plan->old_member.id(), 0xc3U);
    EXPECT_EQ(plan->new_member.id(), 0xd4U);

    members.Remove(0xc3);
    members[0xd4].set_islearner(false);
    plan = members.Next(old_member, kNewUrl, /*healthy=*/true);
    ASSERT_TRUE(plan.ok()) << plan.status();
    EXPECT_EQ(plan->step, ReplaceStep::kDone);
    EXPECT_EQ(plan->new_member.id(), 0xd4U);
  }
}

TEST(ReplacePlanner, TheNewMemberMayHaveTheUrlOfOneThatIsGone) {
  FakeMembers members;
  auto plan = members.Next("c3", kOldUrl);
  ASSERT_TRUE(plan.ok()) << plan.status();
  EXPECT_EQ(plan->step, ReplaceStep::kFreeUrl);
  members[0xc3].set_peerurls(0, ReplacePlanner::PlaceholderUrl(plan->old_member));

  plan = members.Next("c3", kOldUrl);
  ASSERT_TRUE(plan.ok()) << plan.status();
  EXPECT_EQ(plan->step, ReplaceStep::kAddLearner);
  members.AddLearner(0xd4, "c", kOldUrl);

  plan = members.Next("c3", kOldUrl);
  ASSERT_TRUE(plan.ok()) << plan.status();
  EXPECT_EQ(plan->step, ReplaceStep::kSwap);
  members.Remove(0xc3);
  members[0xd4].set_islearner(false);

  // Even if the new one is down at that moment, it is not replaced in its turn.
  plan = members.Next("c3", kOldUrl);
  ASSERT_TRUE(plan.ok()) << plan.status();
  EXPECT_EQ(plan->step, ReplaceStep::kDone);
}

TEST(ReplacePlanner, AHealthyMemberKeepsItsUrl) {
  const FakeMembers members;
  EXPECT_SAYS(members.Rejection("c3", kOldUrl, /*healthy=*/true), "stop it first");
}

TEST(ReplacePlanner, ANameIsAmbiguousIfTheUrlIsReused) {
  const FakeMembers members;
  const std::string rejection = members.Rejection("c", kOldUrl);
  EXPECT_SAYS(rejection, "cairnctl --endpoints=e member replace c3 http://old:2380");
  const auto plan = members.Next("c", kOldUrl, /*healthy=*/true);
  ASSERT_TRUE(plan.ok()) << plan.status();
  EXPECT_EQ(plan->step, ReplaceStep::kDone);
}

TEST(ReplacePlanner, RejectsImpossibleReplacements) {
  FakeMembers members;
  EXPECT_SAYS(members.Rejection("x", kNewUrl), "there is no member x, and none at http://new:2380");
  EXPECT_SAYS(members.Rejection("c3", "http://b:2380"), "belongs to b (b2), which votes already");

  members.AddLearner(0xd4, "d", kNewUrl);
  EXPECT_SAYS(members.Rejection("d", "http://other:2380"), "d (d4) is a learner");
  EXPECT_SAYS(members.Rejection("d4", kNewUrl), "d (d4) is a learner");
  // It may be a slip of the pen, so the learner does not get a vote unasked.
  EXPECT_SAYS(members.Rejection("x", kNewUrl), "`cairnctl --endpoints=e member promote d4`");

  members.Add(0xe5, "c", "http://e:2380");
  EXPECT_SAYS(members.Rejection("c", kNewUrl), "name the member to replace by its id");
  EXPECT_TRUE(members.Next("c3", kNewUrl).ok());
}

TEST(ReplacePlanner, TransientErrorsAreRetryable) {
  using absl::StatusCode;
  const auto passes = [](StatusCode code, const char* message) {
    return ReplacePlanner::IsRetryable(absl::Status(code, message));
  };
  EXPECT_TRUE(passes(StatusCode::kUnavailable, "etcdserver: unhealthy cluster"));
  EXPECT_TRUE(passes(StatusCode::kDeadlineExceeded, "no answer within 5 s"));
  EXPECT_TRUE(passes(StatusCode::kNotFound, "etcdserver: member not found"));
  EXPECT_TRUE(passes(StatusCode::kFailedPrecondition, "etcdserver: Peer URLs already exists"));
  EXPECT_FALSE(passes(StatusCode::kFailedPrecondition, "etcdserver: too many learner members in cluster"));
  EXPECT_FALSE(passes(StatusCode::kInvalidArgument, "etcdserver: given member URLs are invalid"));
  EXPECT_FALSE(
      passes(StatusCode::kUnknown, "etcdserver: re-configuration failed due to not enough started members"));
}

}  // namespace
}  // namespace cairn::ctl
