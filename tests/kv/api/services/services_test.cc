#include <absl/synchronization/notification.h>
#include <fmt/format.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>
#include <grpcpp/support/byte_buffer.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "health/health.grpc.pb.h"
#include "kv/api/protocol/methods.h"
#include "kv/api/rpc/peer_call.h"
#include "tests/kv/api/api_test_base.h"
#include "tests/raft/transport/recorder.h"

namespace cairn::kv::api {
namespace {

class Services : public ApiTest {
 protected:
  // Sends an empty message to any method, as a stream, and returns how the call ended.
  grpc::Status Call(const std::string& path) {
    grpc::GenericStub stub(channel_);
    grpc::CompletionQueue queue;
    grpc::ClientContext context;
    SetDeadline(context);
    const auto stream = stub.PrepareCall(&context, path, &queue);
    const auto await = [&queue] {
      void* tag = nullptr;
      bool ok = false;
      return queue.Next(&tag, &ok) && ok;
    };
    stream->StartCall(nullptr);
    await();
    const grpc::Slice nothing;
    stream->Write(grpc::ByteBuffer(&nothing, 1), nullptr);
    await();
    grpc::ByteBuffer response;
    stream->Read(&response, nullptr);
    await();
    grpc::Status status;
    stream->Finish(&status, nullptr);
    await();
    return status;
  }
};

TEST_F(Services, MemberListSortsFillsAndNamesNoRevision) {
  Start();
  ASSERT_TRUE(Put("k", "v").ok());
  for (const bool linearizable : {false, true}) {
    etcdserverpb::MemberListRequest request;
    request.set_linearizable(linearizable);
    etcdserverpb::MemberListResponse response;
    grpc::ClientContext context;
    ASSERT_TRUE(cluster_->MemberList(&context, request, &response).ok());
    ExpectHeader(response.header(), 0);
    ASSERT_EQ(response.members_size(), 2);
    EXPECT_EQ(response.members(0).id(), kMemberId);
    EXPECT_EQ(response.members(0).name(), "one");
    EXPECT_EQ(response.members(0).clienturls(0), "http://127.0.0.1:2379");
    EXPECT_EQ(response.members(0).peerurls(0), "http://127.0.0.1:2380");
    EXPECT_FALSE(response.members(0).islearner());
    EXPECT_TRUE(response.members(1).islearner());
    EXPECT_EQ(group_.barriers(), linearizable ? 1U : 0U);
  }
}

TEST_F(Services, StatusReportsRaftState) {
  Start();
  etcdserverpb::StatusResponse response;
  grpc::ClientContext context;
  ASSERT_TRUE(maintenance_->Status(&context, {}, &response).ok());
  ExpectHeader(response.header(), 1);
  EXPECT_EQ(response.version(), "3.7.0");
  EXPECT_EQ(response.storageversion(), "3.7.0");
  EXPECT_EQ(response.leader(), kMemberId);
  EXPECT_EQ(response.raftindex(), 40U);
  EXPECT_EQ(response.raftappliedindex(), 39U);
  EXPECT_EQ(response.raftterm(), kTerm);
  EXPECT_EQ(response.dbsize(), 4096);
  EXPECT_EQ(response.dbsizeinuse(), 1024);
  EXPECT_EQ(response.dbsizequota(), 4096 + 1000) << "there is none but the disk";
  EXPECT_EQ(response.errors_size(), 0);
  EXPECT_FALSE(response.islearner());
}

TEST_F(Services, StatusWorksWithoutALeader) {
  Start();
  group_.Hold();
  group_.SetLeader(std::nullopt);
  etcdserverpb::StatusResponse response;
  grpc::ClientContext context;
  ASSERT_TRUE(maintenance_->Status(&context, {}, &response).ok());
  EXPECT_EQ(response.leader(), 0U);
  ASSERT_EQ(response.errors_size(), 1);
  EXPECT_EQ(response.errors(0), "etcdserver: no leader");
}

TEST_F(Services, HashKvFillsItsFourFields) {
  Start();
  ASSERT_TRUE(Put("k", "v").ok());
  etcdserverpb::HashKVRequest request;
  etcdserverpb::HashKVResponse response;
  grpc::ClientContext context;
  ASSERT_TRUE(maintenance_->HashKV(&context, request, &response).ok());
  ExpectHeader(response.header(), 2);
  EXPECT_EQ(response.hash(), 0xabcdefU);
  EXPECT_EQ(response.hash_revision(), 2);
  EXPECT_EQ(response.compact_revision(), -1);
  request.set_revision(9);
  grpc::ClientContext future;
  ExpectStatus(maintenance_->HashKV(&future, request, &response), grpc::StatusCode::OUT_OF_RANGE,
               "etcdserver: mvcc: required revision is a future revision");
}

TEST_F(Services, HashHashesEverything) {
  Start();
  etcdserverpb::HashResponse response;
  grpc::ClientContext context;
  ASSERT_TRUE(maintenance_->Hash(&context, {}, &response).ok());
  EXPECT_EQ(response.hash(), 0xabcdefU);
  ExpectHeader(response.header(), 1);
}

TEST_F(Services, MoveLeaderAsksRaft) {
  Start();
  etcdserverpb::MoveLeaderRequest request;
  request.set_targetid(0xb2);
  etcdserverpb::MoveLeaderResponse response;
  grpc::ClientContext context;
  ASSERT_TRUE(maintenance_->MoveLeader(&context, request, &response).ok());
  ASSERT_EQ(group_.transfers().size(), 1U);
  EXPECT_EQ(group_.transfers()[0], raft::NodeId{0xb2});
  EXPECT_EQ(response.header().leader_id(), 0xb2U) << "the group's status still names the old leader";
}

TEST_F(Services, MoveLeaderChecksLeaderAndTarget) {
  Start();
  const auto move = [this](std::uint64_t target) {
    etcdserverpb::MoveLeaderRequest request;
    request.set_targetid(target);
    etcdserverpb::MoveLeaderResponse response;
    grpc::ClientContext context;
    return maintenance_->MoveLeader(&context, request, &response);
  };
  const std::string bad = "etcdserver: bad leader transferee";
  ExpectStatus(move(0xd4), grpc::StatusCode::FAILED_PRECONDITION, bad);  // A learner.
  ExpectStatus(move(0xeee), grpc::StatusCode::FAILED_PRECONDITION, bad);
  EXPECT_TRUE(move(0xa1).ok());  // Itself.
  EXPECT_TRUE(group_.transfers().empty());
  group_.SetTransferResult(raft::MakeRaftError(raft::RaftError::kTimeout, "slow"));
  ExpectStatus(move(0xb2), grpc::StatusCode::UNKNOWN,
               "etcdserver: request timed out, leader transfer took too long");
  group_.SetLeader(raft::NodeId{0xb2});
  ExpectStatus(move(0xa1), grpc::StatusCode::FAILED_PRECONDITION, "etcdserver: not leader");
}

// Between our look at the status and Raft's.
TEST_F(Services, MoveLeaderFailsAfterLeadershipIsLost) {
  Start();
  group_.SetTransferResult(absl::FailedPreconditionError("this member does not lead"));
  etcdserverpb::MoveLeaderRequest request;
  request.set_targetid(0xb2);
  etcdserverpb::MoveLeaderResponse response;
  grpc::ClientContext context;
  ExpectStatus(maintenance_->MoveLeader(&context, request, &response), grpc::StatusCode::FAILED_PRECONDITION,
               "etcdserver: not leader");
}

TEST_F(Services, AStreamWithoutARequestFails) {
  Start();
  for (const std::string path : {"/grpc.health.v1.Health/Watch", "/etcdserverpb.KV/RangeStream"}) {
    RawClient client(port_);
    client.Send(Http2Preface() + Http2Headers(1, path) + Http2End(1));
    EXPECT_NE(client.ReadFields().find("the request is missing"), std::string::npos) << path;
  }
}

TEST_F(Services, AClientApiVersionIsText) {
  Start();
  const auto status_with = [this](const std::string& version) {
    RawClient client(port_);
    client.Send(Http2Preface() +
                Http2Headers(1, "/etcdserverpb.Maintenance/Status", {{"client-api-version", version}}) +
                Http2Message(1, ""));
    return client.ReadFields();
  };
  const std::string rejection = "etcdserver: invalid client api version";
  for (const std::string version : {"3.6", "3.\xc3\xa9", ""}) {
    EXPECT_EQ(status_with(version).find(rejection), std::string::npos) << version;
  }
  for (const std::string version : {"\xff", "3.\xc3", "\xc0\xaf", "\xed\xa0\x80"}) {
    EXPECT_NE(status_with(version).find(rejection), std::string::npos) << version;
  }
}

TEST_F(Services, DefragmentHasNothingToDo) {
  Start();
  EXPECT_TRUE(Defragment().ok());
}

// NOSPACE is disarmed next, and would come back if the space had not been freed.
TEST_F(Services, DefragmentWithAQuotaWaitsForCompletion) {
  options_.quota_bytes = 1 << 20;
  store_.allocated = std::uint64_t{1} << 30;
  defragment_ = [] { return absl::ResourceExhaustedError("the disk is full"); };
  Start();
  ExpectStatus(Defragment(), grpc::StatusCode::RESOURCE_EXHAUSTED, "the disk is full");
}

TEST_F(Services, DefragmentOfALargeStoreWithoutAQuotaReturnsAtOnce) {
  store_.allocated = std::uint64_t{1} << 30;
  absl::Notification may_end;
  defragment_ = [&may_end] {
    may_end.WaitForNotification();
    return absl::OkStatus();
  };
  Start();
  EXPECT_TRUE(Defragment().ok());
  may_end.Notify();
  server_.reset();
}

TEST_F(Services, NoDowngradeIsPossibleAndNoneIsRunning) {
  Start();
  etcdserverpb::DowngradeResponse response;
  const auto ask = [&](etcdserverpb::DowngradeRequest::DowngradeAction action, const std::string& version) {
    etcdserverpb::DowngradeRequest request;
    request.set_action(action);
    request.set_version(version);
    grpc::ClientContext context;
    return maintenance_->Downgrade(&context, request, &response);
  };
  using etcdserverpb::DowngradeRequest;
  for (const auto action : {DowngradeRequest::VALIDATE, DowngradeRequest::ENABLE}) {
    for (const std::string version : {"3.5", "3.5.0", "3.6.0", "2.3"}) {
      ExpectStatus(ask(action, version), grpc::StatusCode::INVALID_ARGUMENT,
                   "etcdserver: invalid downgrade target version");
    }
    for (const std::string version : {"", "3", "3.x", "3.5.0.1", "3..5", "v3.5"}) {
      ExpectStatus(ask(action, version), grpc::StatusCode::INVALID_ARGUMENT,
                   "etcdserver: wrong downgrade target version format");
    }
  }
  ASSERT_TRUE(ask(DowngradeRequest::CANCEL, "").ok());
  EXPECT_EQ(response.version(), "3.7");
  ExpectHeader(response.header(), 1);
  ExpectStatus(ask(static_cast<DowngradeRequest::DowngradeAction>(9), ""), grpc::StatusCode::UNKNOWN,
               "etcdserver: unknown method");
}

TEST_F(Services, AuthenticationIsNotEnabled) {
  Start();
  const auto auth = etcdserverpb::Auth::NewStub(channel_);
  etcdserverpb::AuthenticateResponse authenticated;
  grpc::ClientContext context;
  ExpectStatus(auth->Authenticate(&context, {}, &authenticated), grpc::StatusCode::FAILED_PRECONDITION,
               "etcdserver: authentication is not enabled");
  etcdserverpb::AuthStatusResponse status;
  grpc::ClientContext other;
  ASSERT_TRUE(auth->AuthStatus(&other, {}, &status).ok());
  EXPECT_FALSE(status.enabled());
  ExpectHeader(status.header(), 1);
}

TEST_F(Services, HealthServes) {
  Start();
  const auto health = grpc::health::v1::Health::NewStub(channel_);
  grpc::health::v1::HealthCheckRequest request;
  grpc::health::v1::HealthCheckResponse response;
  grpc::ClientContext context;
  ASSERT_TRUE(health->Check(&context, request, &response).ok());
  EXPECT_EQ(response.status(), grpc::health::v1::HealthCheckResponse::SERVING);
  request.set_service("etcdserverpb.KV");
  grpc::ClientContext unknown;
  ExpectStatus(health->Check(&unknown, request, &response), grpc::StatusCode::NOT_FOUND, "unknown service");
  grpc::ClientContext watching;
  SetDeadline(watching);
  const auto watch = health->Watch(&watching, request);
  ASSERT_TRUE(watch->Read(&response));
  EXPECT_EQ(response.status(), grpc::health::v1::HealthCheckResponse::SERVICE_UNKNOWN);
}

TEST_F(Services, EveryMethodIsImplemented) {
  // A membership change retries until its deadline while the applied configuration differs from Raft's.
  raft::GroupStatus status = group_.status();
  status.config = members_->config;
  group_.SetStatus(status);
  Start();
  for (const Method* const row : server_->backend->methods.of_clients()) {
    const Method& method = *row;
    // These wait for requests, or for what there is to tell.
    const bool waits = method.name == "LeaseKeepAlive" || method.name == "Observe" || method.name == "Watch";
    if (waits || method.name == "Snapshot" || method.service == "grpc.health.v1.Health") continue;
    if (method.name == "Digest") continue;  // Ours, and the node's: there is none behind this server.
    EXPECT_NE(Call(std::string(method.path)).error_code(), grpc::StatusCode::UNIMPLEMENTED) << method.path;
  }
}

TEST_F(Services, AMethodThatDoesNotExistIsNamed) {
  Start();
  ExpectStatus(Call("/etcdserverpb.KV/Get"), grpc::StatusCode::UNIMPLEMENTED,
               "unknown method /etcdserverpb.KV/Get");
}

TEST_F(Services, MalformedRequestsAreRejected) {
  Start();
  grpc::GenericStub stub(channel_);
  for (const std::string path : {"/etcdserverpb.KV/Put", "/etcdserverpb.Maintenance/HashKV"}) {
    grpc::CompletionQueue queue;
    grpc::ClientContext context;
    SetDeadline(context);
    const grpc::Slice slice(std::string("\xff\xff\xff"));
    const auto call = stub.PrepareUnaryCall(&context, path, grpc::ByteBuffer(&slice, 1), &queue);
    call->StartCall();
    grpc::ByteBuffer response;
    grpc::Status status;
    call->Finish(&response, &status, nullptr);
    void* tag = nullptr;
    bool ok = false;
    queue.Next(&tag, &ok);
    EXPECT_EQ(status.error_code(), grpc::StatusCode::INTERNAL) << path;
  }
  EXPECT_TRUE(Put("k", "v").ok());
}

TEST_F(Services, ThePeerPortServesStatusAndMemberList) {
  const auto peer = CoreBackend(options_, Dependencies());
  raft::testing::TestMember port(1);
  port.options.handle_unary = [&peer](raft::UnaryRequest request) {
    ServePeerCall(*peer, std::move(request));
  };
  ASSERT_TRUE(port.Start().ok());
  const auto channel =
      grpc::CreateChannel(fmt::format("127.0.0.1:{}", port.port()), grpc::InsecureChannelCredentials());
  etcdserverpb::StatusResponse status;
  grpc::ClientContext context;
  ASSERT_TRUE(etcdserverpb::Maintenance::NewStub(channel)->Status(&context, {}, &status).ok());
  EXPECT_EQ(status.leader(), kMemberId);
  etcdserverpb::MemberListResponse members;
  grpc::ClientContext other;
  ASSERT_TRUE(etcdserverpb::Cluster::NewStub(channel)->MemberList(&other, {}, &members).ok());
  EXPECT_EQ(members.members_size(), 2);
  grpc::ClientContext unknown;
  EXPECT_EQ(etcdserverpb::KV::NewStub(channel)->Put(&unknown, {}, nullptr).error_code(),
            grpc::StatusCode::UNIMPLEMENTED);
}

}  // namespace
}  // namespace cairn::kv::api
