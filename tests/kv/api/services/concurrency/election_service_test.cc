#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "etcd/v3election.grpc.pb.h"
#include "raft/replica/group.h"
#include "tests/eventually.h"
#include "tests/kv/api/api_on_database.h"
#include "tests/kv/api/pending_call.h"

namespace cairn::kv::api {
namespace {

using grpc::StatusCode;
using v3electionpb::CampaignRequest;
using v3electionpb::CampaignResponse;
using v3electionpb::LeaderKey;
using v3electionpb::LeaderResponse;
using Keys = std::vector<std::string>;

class ElectionService : public ApiOnDatabase {
 protected:
  using Pending = PendingCall<CampaignResponse>;

  ElectionService() {
    for (const std::int64_t id : {0xa, 0xb, 0xc}) GrantLease(id);
  }

  std::unique_ptr<Pending> Campaign(const std::string& name, std::int64_t lease, const std::string& value) {
    CampaignRequest request;
    request.set_name(name);
    request.set_lease(lease);
    request.set_value(value);
    return std::make_unique<Pending>(
        [this, request](grpc::ClientContext* context, CampaignResponse* response) {
          return election_->Campaign(context, request, response);
        });
  }

  // A campaign without an opponent.
  CampaignResponse Win(const std::string& name, std::int64_t lease, const std::string& value) {
    const auto call = Campaign(name, lease, value);
    EXPECT_TRUE(call->Await().ok()) << call->Await().error_message();
    return call->response();
  }

  grpc::Status Proclaim(const std::optional<LeaderKey>& leader, const std::string& value,
                        std::int64_t* revision = nullptr) {
    v3electionpb::ProclaimRequest request;
    if (leader) *request.mutable_leader() = *leader;
    request.set_value(value);
    v3electionpb::ProclaimResponse response;
    grpc::ClientContext context;
    SetDeadline(context);
    const grpc::Status status = election_->Proclaim(&context, request, &response);
    if (revision != nullptr) *revision = response.header().revision();
    return status;
  }

  grpc::Status Resign(const std::optional<LeaderKey>& leader, std::int64_t* revision = nullptr) {
    v3electionpb::ResignRequest request;
    if (leader) *request.mutable_leader() = *leader;
    v3electionpb::ResignResponse response;
    grpc::ClientContext context;
    SetDeadline(context);
    const grpc::Status status = election_->Resign(&context, request, &response);
    if (revision != nullptr) *revision = response.header().revision();
    return status;
  }

  grpc::Status Leader(const std::string& name, LeaderResponse& response) {
    v3electionpb::LeaderRequest request;
    request.set_name(name);
    grpc::ClientContext context;
    SetDeadline(context);
    return election_->Leader(&context, request, &response);
  }

  mvccpb::KeyValue Stored(const std::string& key) {
    const etcdserverpb::RangeResponse response = Range(key, "");
    EXPECT_EQ(response.kvs_size(), 1) << key;
    return response.kvs_size() == 1 ? response.kvs(0) : mvccpb::KeyValue();
  }

  std::unique_ptr<v3electionpb::Election::Stub> election_ = v3electionpb::Election::NewStub(channel_);
};

TEST_F(ElectionService, CampaignReturnsTheLeaderKey) {
  GrantLease(0x1abc);
  const CampaignResponse response = Win("e", 0x1abc, "one");
  EXPECT_EQ(response.leader().name(), "e");
  EXPECT_EQ(response.leader().key(), "e/1abc");
  EXPECT_EQ(response.leader().rev(), 2);
  EXPECT_EQ(response.leader().lease(), 0x1abc);
  EXPECT_EQ(response.header().revision(), 2);
  EXPECT_EQ(response.header().cluster_id(), 9U);
  const mvccpb::KeyValue stored = Stored("e/1abc");
  EXPECT_EQ(stored.value(), "one");
  EXPECT_EQ(stored.lease(), 0x1abc);
}

TEST_F(ElectionService, WithoutALeaseOneIsGranted) {
  const LeaderKey leader = Win("e", 0, "one").leader();
  EXPECT_GT(leader.lease(), 0);
  EXPECT_EQ(Stored(leader.key()).lease(), leader.lease());
}

TEST_F(ElectionService, ACampaignWithTheSameLeaseProclaimsAnotherValue) {
  Win("e", 0xa, "one");
  const CampaignResponse other = Win("e", 0xa, "two");
  EXPECT_EQ(other.leader().rev(), 2);
  EXPECT_EQ(Stored("e/a").value(), "two");
  EXPECT_EQ(Stored("e/a").version(), 2);
  EXPECT_EQ(Win("e", 0xa, "two").leader().rev(), 2);
  EXPECT_EQ(Stored("e/a").version(), 2);  // The same value is not written again.
}

TEST_F(ElectionService, ACampaignThatFindsItsKeyWritesItUnchanged) {
  Win("e", 0xa, "one");
  EXPECT_EQ(Win("e", 0xa, "one").leader().rev(), 2);
  EXPECT_EQ(Stored("e/a").version(), 2);
  EXPECT_EQ(Stored("e/a").value(), "one");
  EXPECT_EQ(Stored("e/a").lease(), 0xa);
}

TEST_F(ElectionService, ACancelledCandidateThatHasProclaimedLeavesNoKey) {
  Win("e", 0xa, "a");
  const auto candidate = Campaign("e", 0xb, "b");
  ASSERT_TRUE(AwaitWaiters(1));
  ASSERT_TRUE(Put("e/b", "proclaimed", nullptr, 0xb).ok());
  candidate->Cancel();
  EXPECT_TRUE(Eventually([&] { return KeysBelow("e") == Keys{"e/a"}; }));
}

TEST_F(ElectionService, CandidatesFollowInTheirOrder) {
  const LeaderKey leader = Win("e", 0xc, "c").leader();
  const auto second = Campaign("e", 0xb, "b");
  ASSERT_TRUE(AwaitWaiters(1));
  const auto third = Campaign("e", 0xa, "a");
  ASSERT_TRUE(AwaitWaiters(2));
  ASSERT_TRUE(Resign(leader).ok());
  ASSERT_TRUE(second->Await().ok()) << second->Await().error_message();
  EXPECT_EQ(second->response().leader().key(), "e/b");
  EXPECT_EQ(second->response().leader().rev(), 3);
  EXPECT_EQ(second->response().header().revision(), 5);  // At which it was the front.
  ASSERT_TRUE(AwaitWaiters(1));
  EXPECT_FALSE(third->done());
  ASSERT_TRUE(Resign(second->response().leader()).ok());
  EXPECT_TRUE(third->Await().ok()) << third->Await().error_message();
}

TEST_F(ElectionService, ACancelledCandidateLeavesNoKey) {
  Win("e", 0xa, "a");
  const auto candidate = Campaign("e", 0xb, "b");
  ASSERT_TRUE(AwaitWaiters(1));
  candidate->Cancel();
  EXPECT_EQ(candidate->Await().error_code(), StatusCode::CANCELLED);
  EXPECT_TRUE(Eventually([&] { return KeysBelow("e") == Keys{"e/a"}; }));
}

TEST_F(ElectionService, ACandidateWhoseLeaseEndsDoesNotLead) {
  Win("e", 0xa, "a");
  const auto candidate = Campaign("e", 0xb, "b");
  ASSERT_TRUE(AwaitWaiters(1));
  RevokeLease(0xb);
  ExpectStatus(candidate->Await(), StatusCode::UNKNOWN, "election: not leader");
}

TEST_F(ElectionService, ADrainEndsTheWaiting) {
  Win("e", 0xa, "a");
  const auto candidate = Campaign("e", 0xb, "b");
  ASSERT_TRUE(AwaitWaiters(1));
  server_->Drain(std::chrono::steady_clock::now() + std::chrono::seconds(20));
  ExpectStatus(candidate->Await(), StatusCode::UNAVAILABLE, "etcdserver: server stopped");
  EXPECT_EQ(KeysBelow("e"), Keys{"e/a"});
  server_->Shutdown();
}

TEST_F(ElectionService, TheLeaderProclaims) {
  const LeaderKey leader = Win("e", 0xa, "one").leader();
  std::int64_t revision = 0;
  ASSERT_TRUE(Proclaim(leader, "two", &revision).ok());
  EXPECT_EQ(revision, 3);
  EXPECT_EQ(Stored("e/a").value(), "two");
  EXPECT_EQ(Stored("e/a").lease(), 0xa);
}

TEST_F(ElectionService, ProclaimFailsAfterTheKeyIsLost) {
  LeaderKey leader = Win("e", 0xa, "one").leader();
  leader.set_rev(1);
  ExpectStatus(Proclaim(leader, "two"), StatusCode::UNKNOWN, "election: not leader");
  EXPECT_EQ(Stored("e/a").value(), "one");
}

TEST_F(ElectionService, AProclaimedLeaderWithoutALeaseIsGivenOne) {
  LeaderKey leader = Win("e", 0xa, "one").leader();
  leader.set_lease(0);
  ASSERT_TRUE(Proclaim(leader, "two").ok());
  EXPECT_EQ(Stored("e/a").value(), "two");
  EXPECT_GT(Stored("e/a").lease(), 0xa);
}

TEST_F(ElectionService, ErrorsAreUnknownWithTheirTexts) {
  LeaderKey leader = Win("e", 0xa, "one").leader();
  ExpectStatus(Proclaim(std::nullopt, "x"), StatusCode::UNKNOWN, "\"leader\" field must be provided");
  ExpectStatus(Resign(std::nullopt), StatusCode::UNKNOWN, "\"leader\" field must be provided");
  ExpectStatus(Proclaim(LeaderKey(), "x"), StatusCode::UNKNOWN, "etcdserver: key is not provided");
  ExpectStatus(Resign(LeaderKey()), StatusCode::UNKNOWN, "etcdserver: key is not provided");
  ExpectStatus(Campaign("e", 0x999, "x")->Await(), StatusCode::UNKNOWN,
               "etcdserver: requested lease not found");
  leader.set_lease(0x999);
  ExpectStatus(Proclaim(leader, "x"), StatusCode::UNKNOWN, "etcdserver: requested lease not found");
  group_->FailWith(raft::MakeRaftError(raft::RaftError::kTimeout, "no quorum"));
  LeaderResponse response;
  ExpectStatus(Leader("e", response), StatusCode::UNKNOWN, "etcdserver: request timed out");
  ExpectStatus(Proclaim(leader, "x"), StatusCode::UNKNOWN, "etcdserver: request timed out");
  ExpectStatus(Resign(leader), StatusCode::UNKNOWN, "etcdserver: request timed out");
}

TEST_F(ElectionService, TheLeaderIsTheOldestKey) {
  LeaderResponse response;
  ExpectStatus(Leader("e", response), StatusCode::UNKNOWN, "election: no leader");
  ASSERT_TRUE(Put("e/z", "first", nullptr, 0xa).ok());
  ASSERT_TRUE(Put("e/b", "second").ok());
  ASSERT_TRUE(Put("e", "no candidate").ok());
  ASSERT_TRUE(Leader("e", response).ok());
  EXPECT_EQ(response.header().revision(), 4);
  EXPECT_EQ(response.kv().key(), "e/z");
  EXPECT_EQ(response.kv().value(), "first");
  EXPECT_EQ(response.kv().create_revision(), 2);
  EXPECT_EQ(response.kv().lease(), 0xa);
  // More than a poller reads.
  ASSERT_TRUE(Put("e/z", std::string(1 << 20, 'v')).ok());
  ASSERT_TRUE(Leader("e", response).ok());
  EXPECT_EQ(response.kv().value().size(), std::size_t{1} << 20);
}

TEST_F(ElectionService, ResigningTwiceIsFine) {
  const LeaderKey leader = Win("e", 0xa, "one").leader();
  LeaderKey wrong = leader;
  wrong.set_rev(1);
  std::int64_t revision = 0;
  ASSERT_TRUE(Resign(wrong, &revision).ok());
  EXPECT_EQ(revision, 2);
  EXPECT_EQ(KeysBelow("e"), Keys{"e/a"});
  ASSERT_TRUE(Resign(leader, &revision).ok());
  EXPECT_EQ(revision, 3);
  EXPECT_EQ(KeysBelow("e"), Keys{});
  ASSERT_TRUE(Resign(leader, &revision).ok());
  EXPECT_EQ(revision, 3);
}

class Observe : public ElectionService {
 protected:
  void Start(const std::string& name) {
    SetDeadline(context_);
    v3electionpb::LeaderRequest request;
    request.set_name(name);
    stream_ = election_->Observe(&context_, request);
  }

  // "key=value created/modified@header" of the next message, or "end".
  std::string Next() {
    LeaderResponse response;
    if (!stream_->Read(&response)) return "end";
    return fmt::format("{}={} {}/{}@{}", response.kv().key(), response.kv().value(),
                       response.kv().create_revision(), response.kv().mod_revision(),
                       response.header().revision());
  }

  void MustPut(const std::string& key, const std::string& value) { ASSERT_TRUE(Put(key, value).ok()); }

  bool AwaitWatches(std::size_t count) {
    return Eventually([&] { return hub_->counts().watchers == count; });
  }

  grpc::ClientContext context_;
  std::unique_ptr<grpc::ClientReader<LeaderResponse>> stream_;
};

TEST_F(Observe, BeginsWithThePresentLeader) {
  MustPut("e/a", "one");
  MustPut("other", "x");
  Start("e");
  EXPECT_EQ(Next(), "e/a=one 2/2@3");
  MustPut("e/a", "two");
  EXPECT_EQ(Next(), "e/a=two 2/4@4");
}

TEST_F(Observe, WaitsForALeader) {
  MustPut("e", "no candidate");
  Start("e");
  ASSERT_TRUE(AwaitWatches(1));
  MustPut("e0", "none either");
  MustPut("e/a", "one");
  EXPECT_EQ(Next(), "e/a=one 4/4@4");
  Delete("e/a");
  MustPut("other", "x");
  MustPut("e/b", "one");
  EXPECT_EQ(Next(), "e/b=one 7/7@7");
}

TEST_F(Observe, ReportsTheNextLeader) {
  const LeaderKey leader = Win("e", 0xa, "a1").leader();
  Start("e");
  EXPECT_EQ(Next(), "e/a=a1 2/2@2");
  const auto candidate = Campaign("e", 0xb, "b1");
  ASSERT_TRUE(Eventually([&] { return KeysBelow("e").size() == 2; }));
  ASSERT_TRUE(Proclaim(leader, "a2").ok());
  EXPECT_EQ(Next(), "e/a=a2 2/4@4");
  ASSERT_TRUE(Resign(leader).ok());
  EXPECT_EQ(Next(), "e/b=b1 3/3@5");
}

// Also what was over before anybody looked: the order and the number of the changes are those of the store.
TEST_F(Observe, LeavesNoChangeOut) {
  MustPut("e/a", "1");
  Start("e");
  EXPECT_EQ(Next(), "e/a=1 2/2@2");
  MustPut("e/b", "1");
  MustPut("e/a", "2");
  MustPut("e/b", "2");  // Does not lead yet.
  Delete("e/a");
  MustPut("e/b", "3");
  Delete("e/b");
  MustPut("e/c", "1");
  Delete("e/c");
  MustPut("e/c", "2");
  for (const std::string expected :
       {"e/a=2 2/4@4", "e/b=2 3/5@6", "e/b=3 3/7@7", "e/c=1 9/9@9", "e/c=2 11/11@11"}) {
    EXPECT_EQ(Next(), expected);
  }
}

// Its client reads too slowly to be told everything; it is not told anything twice, or out of order.
TEST_F(Observe, SkipsToTheCurrentLeaderAfterCompaction) {
  constexpr int kChanges = 64;  // More than fits all windows on the way.
  MustPut("e/a", "0");
  Start("e");
  EXPECT_EQ(Next(), "e/a=0 2/2@2");
  for (int i = 1; i <= kChanges; ++i) MustPut("e/a", std::to_string(i) + std::string(1 << 20, 'v'));
  Compact(CurrentRevision());
  std::int64_t last = 2;
  while (last < CurrentRevision()) {
    LeaderResponse response;
    ASSERT_TRUE(stream_->Read(&response));
    EXPECT_GT(response.kv().mod_revision(), last);
    last = response.kv().mod_revision();
  }
  MustPut("e/a", "last");
  EXPECT_EQ(Next(), fmt::format("e/a=last 2/{0}@{0}", last + 1));
}

TEST_F(Observe, EndsWithItsClient) {
  Start("e");
  ASSERT_TRUE(AwaitWatches(1));
  context_.TryCancel();
  EXPECT_TRUE(AwaitWatches(0));
  EXPECT_EQ(Next(), "end");
  EXPECT_EQ(stream_->Finish().error_code(), StatusCode::CANCELLED);
}

TEST_F(Observe, EndsWhenTheServerStops) {
  Start("e");
  ASSERT_TRUE(AwaitWatches(1));
  server_->Drain(std::chrono::steady_clock::now() + std::chrono::seconds(20));
  EXPECT_EQ(Next(), "end");
  ExpectStatus(stream_->Finish(), StatusCode::UNAVAILABLE, "etcdserver: server stopped");
}

TEST_F(Observe, RequireLeaderEndsWithoutARaftLeader) {
  context_.AddMetadata("hasleader", "true");
  Start("e");
  ASSERT_TRUE(AwaitWatches(1));
  group_->SetLeader(std::nullopt);
  EXPECT_EQ(Next(), "end");
  ExpectStatus(stream_->Finish(), StatusCode::UNAVAILABLE, "etcdserver: no leader");
}

}  // namespace
}  // namespace cairn::kv::api
