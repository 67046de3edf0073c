#include <fmt/format.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdlib>
#include <string>
#include <vector>

#include "cairn/member_changes.grpc.pb.h"
#include "cairn/members.grpc.pb.h"
#include "kv/api/rpc/peer_call.h"
#include "kv/membership/peer_caller.h"
#include "kv/model/errors.h"
#include "tests/kv/api/api_test_base.h"
#include "tests/raft/transport/recorder.h"

namespace cairn::kv::api {
namespace {

using grpc::StatusCode;
using Kind = raft::MembershipStep::Kind;

// Membership changes on a leader that commits at once. Member a1 receives the requests; b2 is a learner (see
// ApiTest) that is reachable and caught up.
class Membership : public ApiTest {
 protected:
  Membership() {
    Members members = *members_;
    members.config.voters = {raft::NodeId{0xa1}};
    members.config.learners = {raft::NodeId{0xb2}};
    members_ = std::make_shared<const Members>(members);
    raft::GroupStatus status = group_.status();
    status.config = members.config;
    status.followers = {{.id = raft::NodeId{0xb2}, .match = status.last, .active = true}};
    group_.SetStatus(status);
    group_.SetChange([this](const raft::MembershipChange& change) {
      changes_.push_back(change);
      return change_result_;
    });
  }

  // Member c3, reachable and caught up.
  void AddVoter() {
    Members members = *members_;
    members.config.voters.emplace_back(0xc3);
    members.members.push_back({.id = raft::NodeId{0xc3}, .name = "three"});
    members_ = std::make_shared<const Members>(members);
    raft::GroupStatus status = group_.status();
    status.config = members.config;
    status.followers.push_back({.id = raft::NodeId{0xc3}, .match = status.last, .active = true});
    group_.SetStatus(status);
  }

  grpc::Status Add(const std::vector<std::string>& urls, bool learner = true) {
    etcdserverpb::MemberAddRequest request;
    for (const std::string& url : urls) request.add_peerurls(url);
    request.set_islearner(learner);
    grpc::ClientContext context;
    SetDeadline(context);
    return cluster_->MemberAdd(&context, request, &added_);
  }
  grpc::Status Remove(std::uint64_t id) {
    etcdserverpb::MemberRemoveRequest request;
    request.set_id(id);
    etcdserverpb::MemberRemoveResponse response;
    grpc::ClientContext context;
    SetDeadline(context);
    return cluster_->MemberRemove(&context, request, &response);
  }

  std::vector<raft::MembershipChange> changes_;
  absl::Status change_result_;
  etcdserverpb::MemberAddResponse added_;
};

TEST_F(Membership, AddProposesOneChangeAndReturnsTheMembers) {
  Start();
  ASSERT_TRUE(Add({"http://127.0.0.1:32380"}).ok());
  ASSERT_EQ(changes_.size(), 1U);
  ASSERT_EQ(changes_[0].steps.size(), 1U);
  EXPECT_EQ(changes_[0].steps[0].kind, Kind::kAddLearner);
  ExpectHeader(added_.header(), 0);
  EXPECT_EQ(added_.members_size(), 2);
}

TEST_F(Membership, RejectsInvalidPeerUrls) {
  Start();
  const std::string invalid = "etcdserver: given member URLs are invalid";
  ExpectStatus(Add({}), StatusCode::INVALID_ARGUMENT, invalid);
  ExpectStatus(Add({"127.0.0.1:2380"}), StatusCode::INVALID_ARGUMENT, invalid);
  ExpectStatus(Add({"http://127.0.0.1:32380", "http://127.0.0.1"}), StatusCode::INVALID_ARGUMENT, invalid);
  EXPECT_TRUE(changes_.empty());
}

TEST_F(Membership, ErrorsMatchEtcd) {
  Start();
  ExpectStatus(Add({"http://127.0.0.1:22380"}), StatusCode::FAILED_PRECONDITION,
               "etcdserver: Peer URLs already exists");
  ExpectStatus(Remove(kMemberId), StatusCode::UNKNOWN,
               "etcdserver: re-configuration failed due to not enough started members");
  etcdserverpb::MemberPromoteRequest promote;
  promote.set_id(kMemberId);
  etcdserverpb::MemberPromoteResponse promoted;
  grpc::ClientContext context;
  ExpectStatus(cluster_->MemberPromote(&context, promote, &promoted), StatusCode::FAILED_PRECONDITION,
               "etcdserver: can only promote a learner member");
  EXPECT_TRUE(changes_.empty());
}

// Whatever clients have asked of it would be lost with its lead.
TEST_F(Membership, ALeaderTransfersLeadershipBeforeItsRemoval) {
  AddVoter();
  v1::MemberChange change;
  change.mutable_remove()->set_id(kMemberId);
  EXPECT_EQ(member_changes_.Execute(change, MonotonicNow() + absl::Seconds(20)).status(),
            errors::NotLeader());
  EXPECT_EQ(group_.transfers().size(), 1U);
  EXPECT_TRUE(changes_.empty());
  group_.SetTransferResult(absl::FailedPreconditionError("no follower is there to take over"));
  EXPECT_TRUE(member_changes_.Execute(change, MonotonicNow() + absl::Seconds(20)).ok());
  EXPECT_EQ(changes_.size(), 1U);
}

// By then it has no leader, and is none; that its own wish has come true is no news of an unhealthy cluster.
TEST_F(Membership, RemovingTheServingMemberSucceeds) {
  AddVoter();
  group_.SetTransferResult(absl::FailedPreconditionError("no follower is there to take over"));
  group_.SetChange([this](const raft::MembershipChange& /*change*/) {
    group_.FailWith(raft::MakeRaftError(raft::RaftError::kNoLeader, "no leader"));
    return absl::OkStatus();
  });
  Start();
  const grpc::Status status = Remove(kMemberId);
  EXPECT_TRUE(status.ok()) << status.error_message();
}

class Joining : public Membership {
 protected:
  // Member b2 is to vote, and has started and caught up.
  Joining() {
    Members members = *members_;
    members.members[1].name = "two";
    members.members[1].learner = false;
    members.members[1].joining = true;
    members_ = std::make_shared<const Members>(members);
  }
  // Changes are made one after the other, so those before it are through when this one is.
  void MakeAnother() {
    v1::MemberChange change;
    change.mutable_add()->add_peerurls("http://127.0.0.1:32380");
    change.mutable_add()->set_islearner(true);
    EXPECT_TRUE(member_changes_.Execute(change, MonotonicNow() + absl::Seconds(20)).ok());
  }
};

TEST_F(Joining, AMemberThatHasCaughtUpGetsItsVote) {
  member_changes_.PromoteJoiningMembers();
  MakeAnother();
  ASSERT_EQ(changes_.size(), 2U);
  EXPECT_EQ(changes_[0].steps,
            (std::vector<raft::MembershipStep>{{.kind = Kind::kAddVoter, .id = raft::NodeId{0xb2}}}));
}

// Its removal is committed but not applied: promotion would add back a member that all peers reject.
TEST_F(Joining, AMemberThatIsBeingRemovedGetsNoVote) {
  group_.Hold();
  member_changes_.PromoteJoiningMembers();
  Members members = *members_;
  members.config.learners.clear();
  members.members.pop_back();
  members.removed = {raft::NodeId{0xb2}};
  members_ = std::make_shared<const Members>(members);
  raft::GroupStatus status = group_.status();
  status.config = members.config;
  group_.SetStatus(status);
  group_.Release();
  MakeAnother();
  ASSERT_EQ(changes_.size(), 1U);
  EXPECT_EQ(changes_[0].steps[0].kind, Kind::kAddLearner);
}

TEST_F(Membership, WithoutAMajorityTheClusterIsUnhealthy) {
  Start();
  group_.FailWith(raft::MakeRaftError(raft::RaftError::kNoLeader, "no leader"));
  ExpectStatus(Add({"http://127.0.0.1:32380"}), StatusCode::UNAVAILABLE, "etcdserver: unhealthy cluster");
}

// Another change, or the end of a joint one, may be in flight. Clients must not notice.
TEST_F(Membership, AChangeThatRaftCannotTakeYetIsTriedAgain) {
  int rejections = 3;
  group_.SetChange([&](const raft::MembershipChange&) {
    return --rejections >= 0 ? absl::FailedPreconditionError("another change is under way")
                             : absl::OkStatus();
  });
  Start();
  EXPECT_TRUE(Add({"http://127.0.0.1:32380"}).ok());
  EXPECT_EQ(rejections, -1);
}

TEST_F(Membership, AChangeWhoseOutcomeIsNotKnownIsNotTriedAgain) {
  change_result_ = raft::MakeRaftError(raft::RaftError::kUnknown, "the leader changed");
  Start();
  EXPECT_EQ(Add({"http://127.0.0.1:32380"}).error_code(), StatusCode::UNAVAILABLE);
  EXPECT_EQ(changes_.size(), 1U);
}

TEST_F(Membership, AReplacementIsOneChange) {
  AddVoter();
  Start();
  cairn::v1::ReplaceRequest request;
  request.set_old_member(0xc3);
  request.set_new_member(0xb2);
  cairn::v1::ReplaceResponse response;
  grpc::ClientContext context;
  SetDeadline(context);
  const grpc::Status status = cairn::v1::Members::NewStub(channel_)->Replace(&context, request, &response);
  ASSERT_TRUE(status.ok()) << status.error_message();
  ASSERT_EQ(changes_.size(), 1U);
  EXPECT_EQ(changes_[0].steps.size(), 2U);
  ExpectHeader(response.header(), 0);
}

TEST_F(Membership, ALearnerServesOnlyStatusAndLocalReads) {
  is_learner_ = true;
  Start();
  const std::string rejection = "etcdserver: rpc not supported for learner";
  ExpectStatus(Put("k", "v"), StatusCode::FAILED_PRECONDITION, rejection);
  ExpectStatus(Get("k"), StatusCode::FAILED_PRECONDITION, rejection);
  EXPECT_TRUE(Get("k", nullptr, true).ok());
  etcdserverpb::StatusResponse status;
  grpc::ClientContext context;
  ASSERT_TRUE(maintenance_->Status(&context, {}, &status).ok());
  EXPECT_TRUE(status.islearner());
  grpc::ClientContext watching;
  SetDeadline(watching);
  ExpectStatus(watch_->Watch(&watching)->Finish(), StatusCode::FAILED_PRECONDITION, rejection);
}

// What other members and joining nodes ask on the peer port.
class PeerMembership : public Membership {
 protected:
  void Serve() {
    peer_ = CoreBackend(options_, Dependencies());
    port_.options.handle_unary = [this](raft::UnaryRequest request) {
      ServePeerCall(*peer_, std::move(request));
    };
    ASSERT_TRUE(port_.Start().ok());
    stub_ = v1::MemberChanges::NewStub(
        grpc::CreateChannel(fmt::format("127.0.0.1:{}", port_.port()), grpc::InsecureChannelCredentials()));
  }
  grpc::Status Join(const std::string& url, v1::JoinReply& reply) {
    v1::JoinRequest request;
    request.add_peer_urls(url);
    request.set_supported_cluster_version(kSupportedClusterVersion);
    grpc::ClientContext context;
    SetDeadline(context);
    return stub_->Join(&context, request, &reply);
  }

  std::unique_ptr<Backend> peer_;
  raft::testing::TestMember port_{1};
  std::unique_ptr<v1::MemberChanges::Stub> stub_;
};

TEST_F(PeerMembership, AFollowerHasTheLeaderMakeTheChange) {
  Serve();  // The leader, as the follower below knows it.
  Members members = *members_;
  members.members[0].peer_urls = {"http://127.0.0.1:1", port_.url()};  // The first is not for everybody.
  auto known = std::make_shared<const Members>(members);
  FakeGroup follower{[](const Payload&) { return absl::InternalError("not asked"); }};
  raft::GroupStatus status = group_.status();
  status.self = raft::NodeId{0xb2};
  follower.SetStatus(status);
  MemberChanges changes(follower, [&] { return known; }, {.max_learners = 2});
  v1::MemberChange change;
  change.mutable_add()->add_peerurls("http://127.0.0.1:32380");
  change.mutable_add()->set_islearner(true);
  const auto changed = changes.Request(change, MonotonicNow() + absl::Seconds(20));
  ASSERT_TRUE(changed.ok()) << changed.status();
  EXPECT_NE(changed->added(), 0U);
  EXPECT_EQ(changes_.size(), 1U);
  change.mutable_add()->set_peerurls(0, "http://127.0.0.1:22380");
  EXPECT_EQ(changes.Request(change, MonotonicNow() + absl::Seconds(20)).status().message(),
            "etcdserver: Peer URLs already exists");
}

TEST_F(PeerMembership, AJoiningMemberReceivesItsIdentity) {
  Serve();
  v1::JoinReply reply;
  ASSERT_TRUE(Join("http://127.0.0.1:22380", reply).ok());
  EXPECT_EQ(reply.cluster(), kClusterId);
  EXPECT_EQ(reply.member(), 0xb2U);
  EXPECT_EQ(reply.genesis(), "genesis");
  EXPECT_EQ(Join("http://127.0.0.1:1", reply).error_code(), StatusCode::NOT_FOUND);
}

// The place may be taken by now, or gone.
TEST_F(PeerMembership, JoinRequiresAReadBarrier) {
  Serve();
  group_.FailWith(raft::MakeRaftError(raft::RaftError::kNoLeader, "no leader"));
  v1::JoinReply reply;
  EXPECT_EQ(Join("http://127.0.0.1:22380", reply).error_code(), StatusCode::UNAVAILABLE);
}

TEST_F(PeerMembership, MembersDoNotTalkThroughAWebProxy) {
  Serve();
  // A closed port. NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread reads the environment now.
  ASSERT_EQ(setenv("http_proxy", "http://127.0.0.1:1", 1), 0);
  const auto channel = DialMember(port_.url(), nullptr);
  const bool connected =
      (*channel)->WaitForConnected(std::chrono::system_clock::now() + std::chrono::seconds(20));
  unsetenv("http_proxy");  // NOLINT(concurrency-mt-unsafe): as above.
  EXPECT_TRUE(connected);
}

// Its votes and what it acknowledged are lost: it must not come back as if nothing had been.
TEST_F(PeerMembership, AMemberThatHadDataCannotJoinAgain) {
  Members members = *members_;
  members.members[1].incarnation = raft::Incarnation{5};
  members_ = std::make_shared<const Members>(members);
  Serve();
  v1::JoinReply reply;
  const grpc::Status status = Join("http://127.0.0.1:22380", reply);
  EXPECT_EQ(status.error_code(), StatusCode::FAILED_PRECONDITION);
  EXPECT_NE(status.error_message().find("member replace b2"), std::string::npos) << status.error_message();
}

}  // namespace
}  // namespace cairn::kv::api
