#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "kv/model/errors.h"
#include "tests/kv/apply/member_under_test.h"

namespace cairn::kv {
namespace {

using raft::MemberConfig;
using raft::NodeId;

// A cluster that began with member 1 alone.
class MembershipApplied : public testing::Test {
 protected:
  void Change(const MemberConfig& config, const v1::MemberDirectory& context = {}) {
    std::vector<raft::ApplyItem> items(1);
    items[0].entry = member_.NextEntry(raft::EntryKind::kMembership,
                                       Payload::FromString(raft::EncodeMembership(
                                           {.config = config, .context = context.SerializeAsString()})));
    ASSERT_TRUE(member_.machine().Apply(items).ok());
  }
  // Adds member 2 as the leader's plan does.
  void AddJoining() {
    v1::MemberDirectory context;
    v1::MemberAttributes& attributes = *context.add_members();
    attributes.set_member_id(2);
    attributes.add_peer_urls("http://two:2380");
    attributes.set_joining(true);
    Change({.voters = {NodeId{1}}, .outgoing = {}, .learners = {NodeId{2}}, .learners_next = {}}, context);
  }
  absl::Status Update(std::uint64_t id, const std::string& url) {
    etcdserverpb::MemberUpdateRequest request;
    request.set_id(id);
    request.add_peerurls(url);
    return member_.Do<etcdserverpb::MemberUpdateResponse>(CommandKind::kUpdateMember, request).status;
  }
  const MemberInfo& Info(std::uint64_t id) {
    members_ = member_.database().members();
    return *members_->Find(NodeId{id});
  }

  MemoryStoreDirectory store_directory_;
  test::MemberUnderTest member_{store_directory_};
  std::shared_ptr<const Members> members_;
};

TEST_F(MembershipApplied, AJoiningVoterIsNotReportedAsALearner) {
  AddJoining();
  EXPECT_TRUE(Info(2).joining);
  EXPECT_FALSE(Info(2).learner);
  Change({.voters = {NodeId{1}, NodeId{2}}, .outgoing = {}, .learners = {}, .learners_next = {}});
  EXPECT_FALSE(Info(2).joining);
  EXPECT_EQ(Info(2).peer_urls, std::vector<std::string>{"http://two:2380"});
}

TEST_F(MembershipApplied, RemovedMembersStayRecorded) {
  AddJoining();
  Change({.voters = {NodeId{1}}, .outgoing = {}, .learners = {}, .learners_next = {}});
  Change({.voters = {NodeId{1}}, .outgoing = {}, .learners = {NodeId{3}}, .learners_next = {}});
  EXPECT_TRUE(member_.database().members()->WasRemoved(NodeId{2}));
  EXPECT_FALSE(member_.database().members()->WasRemoved(NodeId{3}));

  ASSERT_TRUE(member_.database().Close().ok());
  test::MemberUnderTest again(store_directory_);
  EXPECT_TRUE(again.database().members()->WasRemoved(NodeId{2}));
}

// In a joint configuration both halves are members.
TEST_F(MembershipApplied, RemovalWaitsForTheEndOfTheJointConfiguration) {
  AddJoining();
  Change({.voters = {NodeId{2}}, .outgoing = {NodeId{1}}, .learners = {}, .learners_next = {}});
  EXPECT_FALSE(member_.database().members()->WasRemoved(NodeId{1}));
  Change({.voters = {NodeId{2}}, .outgoing = {}, .learners = {}, .learners_next = {}});
  EXPECT_TRUE(member_.database().members()->WasRemoved(NodeId{1}));
}

// With what a later member's log begins, too.
TEST_F(MembershipApplied, TheFirstMembersStayKnown) {
  const Members first = member_.database().genesis();
  EXPECT_EQ(first, test::OneMember());
  AddJoining();
  ASSERT_TRUE(member_.database().Close().ok());
  EXPECT_EQ(test::MemberUnderTest(store_directory_).database().genesis(), first);
}

TEST_F(MembershipApplied, AnAddressBelongsToOneMember) {
  AddJoining();
  EXPECT_TRUE(Update(1, "http://one:2380").ok());
  EXPECT_EQ(Info(1).peer_urls, std::vector<std::string>{"http://one:2380"});
  EXPECT_EQ(Update(1, "http://two:2380"), errors::PeerUrlExists());
  EXPECT_EQ(Update(7, "http://seven:2380"), errors::MemberNotFound());
  EXPECT_TRUE(Update(2, "http://two:2380").ok());  // Its own.
  EXPECT_TRUE(Info(2).joining);
}

// A node that was started with its old flags does not undo what the cluster was told.
TEST_F(MembershipApplied, PublishingDoesNotChangePeerUrls) {
  ASSERT_TRUE(Update(1, "http://new:2380").ok());
  v1::PublishMember publication;
  publication.set_member_id(1);
  publication.set_name("one");
  publication.add_peer_urls("http://old:2380");
  publication.set_incarnation(1);
  ASSERT_TRUE(member_.Do<v1::PublishMember>(CommandKind::kPublishMember, publication).ok());
  EXPECT_EQ(Info(1).name, "one");
  EXPECT_EQ(Info(1).peer_urls, std::vector<std::string>{"http://new:2380"});
}

TEST_F(MembershipApplied, TheDeclaredSizeIsKeptAndGrowsWithAManualAddition) {
  const auto declare = [&](std::uint32_t size, bool initial) {
    v1::DeclareSize request;
    request.set_size(size);
    request.set_initial(initial);
    EXPECT_TRUE(
        member_.Do<etcdserverpb::MemberUpdateResponse>(CommandKind::kDeclareSize, request).status.ok());
    return member_.database().members()->declared_size;
  };
  EXPECT_EQ(declare(3, true), 3u);
  EXPECT_EQ(declare(1, false), 1u);
  EXPECT_EQ(declare(3, true), 1u);
  AddJoining();
  Change({.voters = {NodeId{1}, NodeId{2}}, .outgoing = {}, .learners = {}, .learners_next = {}});
  ASSERT_TRUE(member_.database().Close().ok());
  test::MemberUnderTest again(store_directory_);
  EXPECT_EQ(again.database().members()->declared_size, 2u);
}

}  // namespace
}  // namespace cairn::kv
