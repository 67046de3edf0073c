// The stream that keeps leases alive, on the real state.

#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "tests/kv/api/api_on_database.h"
#include "tests/kv/api/raw_client.h"

namespace cairn::kv::api {
namespace {

class KeepAlive : public ApiOnDatabase {
 protected:
  using Stream =
      grpc::ClientReaderWriter<etcdserverpb::LeaseKeepAliveRequest, etcdserverpb::LeaseKeepAliveResponse>;

  KeepAlive() {
    SetDeadline(context_);
    stream_ = lease_->LeaseKeepAlive(&context_);
  }

  void Grant(std::int64_t id, std::int64_t ttl) {
    etcdserverpb::LeaseGrantRequest request;
    request.set_id(id);
    request.set_ttl(ttl);
    etcdserverpb::LeaseGrantResponse response;
    grpc::ClientContext context;
    SetDeadline(context);
    ASSERT_TRUE(lease_->LeaseGrant(&context, request, &response).ok());
  }
  void Send(std::int64_t id) {
    etcdserverpb::LeaseKeepAliveRequest request;
    request.set_id(id);
    ASSERT_TRUE(stream_->Write(request));
  }
  // Waits until the server has read so many requests of the stream.
  void AwaitReceived(int count) {
    const std::string line = fmt::format(
        "grpc_server_msg_received_total{{grpc_type=\"bidi_stream\",grpc_service=\"etcdserverpb.Lease\","
        "grpc_method=\"LeaseKeepAlive\"}} {}\n",
        count);
    while (HttpGet(server_->ports().at(0), "/metrics").find(line) == std::string::npos) {
      ASSERT_LT(std::chrono::system_clock::now(), context_.deadline());
    }
  }
  // "id ttl@revision" of the next response, or "end".
  std::string Next() {
    etcdserverpb::LeaseKeepAliveResponse response;
    if (!stream_->Read(&response)) return "end";
    return fmt::format("{} {}@{}", response.id(), response.ttl(), response.header().revision());
  }
  std::string End() {
    const grpc::Status status = stream_->Finish();
    return fmt::format("{} {}", static_cast<int>(status.error_code()), status.error_message());
  }
  ClusterTime DeadlineOf(std::int64_t id) { return database_->leases().leases->Find(LeaseId{id})->deadline; }

  grpc::ClientContext context_;
  std::unique_ptr<Stream> stream_;
};

TEST_F(KeepAlive, RenewsAndReturnsTheGrantedTtl) {
  Grant(5, 60);
  time_ms_ = 7000;
  Send(5);
  EXPECT_EQ(Next(), "5 60@1");
  EXPECT_EQ(DeadlineOf(5), ClusterTime{67'000});
}

TEST_F(KeepAlive, AMissingLeaseReturnsZeroAndKeepsTheStreamOpen) {
  Grant(5, 60);
  Send(9);
  EXPECT_EQ(Next(), "9 0@1");
  Send(0);
  EXPECT_EQ(Next(), "0 0@1");
  Send(5);
  EXPECT_EQ(Next(), "5 60@1");
}

TEST_F(KeepAlive, RespondsInRequestOrder) {
  for (std::int64_t id = 1; id <= 20; ++id) Grant(id, 60 + id);
  for (std::int64_t id = 20; id >= 1; --id) Send(id);
  Send(20);
  for (std::int64_t id = 20; id >= 1; --id) EXPECT_EQ(Next(), fmt::format("{} {}@1", id, 60 + id));
  EXPECT_EQ(Next(), "20 80@1");
}

TEST_F(KeepAlive, BatchesManyLeasesIntoFewEntries) {
  for (std::int64_t id = 1; id <= 100; ++id) Grant(id, 60);
  const std::size_t before = group_->proposals();
  group_->Hold();
  for (std::int64_t id = 1; id <= 100; ++id) Send(id);
  AwaitReceived(100);  // One that came later would find nothing to share.
  ASSERT_TRUE(stream_->WritesDone());
  group_->Release();
  for (std::int64_t id = 1; id <= 100; ++id) EXPECT_EQ(Next(), fmt::format("{} 60@1", id));
  EXPECT_EQ(Next(), "end");
  EXPECT_LT(group_->proposals() - before, 100U);
}

// A member that applies slowly, or not at all for a while, must not keep back what others can commit.
TEST_F(KeepAlive, IsProposedWhileAnEarlierRenewalIsSlow) {
  Grant(5, 60);
  Grant(6, 60);
  group_->Hold();
  Send(5);
  group_->AwaitHeld(1);
  Send(6);
  group_->AwaitHeld(2);
  group_->Release();
  EXPECT_EQ(Next(), "5 60@1");
  EXPECT_EQ(Next(), "6 60@1");
}

TEST_F(KeepAlive, AHalfCloseEndsWithOkAfterTheResponses) {
  Grant(5, 60);
  group_->Hold();
  Send(5);
  ASSERT_TRUE(stream_->WritesDone());
  group_->AwaitHeld(1);
  group_->Release();
  EXPECT_EQ(Next(), "5 60@1");
  EXPECT_EQ(Next(), "end");
  EXPECT_EQ(End(), "0 ");
}

TEST_F(KeepAlive, AHalfCloseWithoutARequestEndsWithOk) {
  ASSERT_TRUE(stream_->WritesDone());
  EXPECT_EQ(End(), "0 ");
}

TEST_F(KeepAlive, IsAcknowledgedOnlyWhenItIsCommitted) {
  Grant(5, 60);
  time_ms_ = 1000;
  group_->Hold();
  Send(5);
  group_->AwaitHeld(1);
  EXPECT_EQ(DeadlineOf(5), ClusterTime{60'000});
  group_->Release();
  EXPECT_EQ(Next(), "5 60@1");
  EXPECT_EQ(DeadlineOf(5), ClusterTime{61'000});
}

TEST_F(KeepAlive, ALateResponseHasOnlyTheTimeThatIsLeft) {
  Grant(5, 60);
  group_->Hold();
  Send(5);
  group_->AwaitHeld(1);
  lease_clock_ms_ = 20'000;
  group_->Release();
  EXPECT_EQ(Next(), "5 40@1");
}

TEST_F(KeepAlive, ALeaseWithoutCertainTimeDoesNotHoldBackTheOthers) {
  Grant(5, 2);
  Grant(6, 60);
  group_->Hold();
  // This holds the repetition for lease 5. It is first in its batch, so that it precedes the second release.
  group_->ReadBarrier([this](const absl::Status& /*status*/) { group_->Hold(); });
  Send(5);
  Send(6);
  group_->AwaitHeld(3);
  lease_clock_ms_ = 5000;
  group_->Release();
  EXPECT_EQ(Next(), "6 55@1");
  group_->AwaitHeld(1);
  group_->Release();
  EXPECT_EQ(Next(), "5 2@1");
  Send(6);
  EXPECT_EQ(Next(), "6 60@1");
}

TEST_F(KeepAlive, OutlastsTheOtherStreamsOfAStalledMember) {
  Grant(5, 60);
  grpc::ClientContext context;
  SetDeadline(context);
  const auto watch = etcdserverpb::Watch::NewStub(channel_)->Watch(&context);
  etcdserverpb::WatchRequest create;
  create.mutable_create_request()->set_key("k");
  etcdserverpb::WatchResponse response;
  ASSERT_TRUE(watch->Write(create) && watch->Read(&response));
  group_->Hold();
  Send(5);
  group_->AwaitHeld(1);
  degradation_->Set(Degradation::Level::kStalled, "a test");
  EXPECT_FALSE(watch->Read(&response));
  group_->Release();
  EXPECT_EQ(Next(), "5 60@1");
}

TEST_F(KeepAlive, WithoutAQuorumEndsAsWithoutALeader) {
  group_->FailWith(raft::MakeRaftError(raft::RaftError::kTimeout, "no quorum"));
  Send(5);
  EXPECT_EQ(Next(), "end");
  EXPECT_EQ(End(), "14 etcdserver: no leader");
}

TEST_F(KeepAlive, IsProposedAgainWhenALeaderIsLostButNotForEver) {
  group_->FailWith(raft::MakeRaftError(raft::RaftError::kLost, "the leader changed"));
  const std::size_t before = group_->proposals();
  Send(5);
  EXPECT_EQ(Next(), "end");
  EXPECT_EQ(End(), "14 etcdserver: request timed out, possibly due to previous leader failure");
  EXPECT_EQ(group_->proposals() - before, 3U);
}

TEST_F(KeepAlive, MayBeCancelledWithARenewalInFlight) {
  Grant(5, 60);
  group_->Hold();
  Send(5);
  group_->AwaitHeld(1);
  context_.TryCancel();
  EXPECT_EQ(Next(), "end");
  group_->Release();
  EXPECT_EQ(End().substr(0, 2), "1 ");
  EXPECT_TRUE(Put("k", "v").ok());
}

TEST_F(KeepAlive, EndsWhenTheServerStops) {
  Send(5);
  EXPECT_EQ(Next(), "5 0@1");
  server_->Drain(std::chrono::steady_clock::now() + std::chrono::seconds(10));
  EXPECT_EQ(Next(), "end");
  EXPECT_EQ(End(), "14 etcdserver: server stopped");
}

}  // namespace
}  // namespace cairn::kv::api
