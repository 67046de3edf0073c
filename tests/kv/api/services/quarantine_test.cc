// A member with corrupt data serves none of it and reports the cause.

#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

#include "cairn/members.grpc.pb.h"
#include "etcd/rpc.grpc.pb.h"
#include "health/health.grpc.pb.h"
#include "tests/kv/api/api_on_database.h"
#include "tests/kv/api/raw_client.h"

namespace cairn::kv::api {
namespace {

constexpr const char* kQuarantined = "etcdserver: the data of this member is damaged, ask another one";
constexpr const char* kCorrupt = "etcdserver: corrupt cluster";
constexpr const char* kFinding = "/data/000012.sst: damaged at offset 4096";

class QuarantinedMember : public ApiOnDatabase {
 protected:
  QuarantinedMember() {
    Members three;
    three.config.voters = {raft::NodeId{1}, raft::NodeId{2}, raft::NodeId{3}};
    others_ = std::make_shared<const Members>(std::move(three));
  }

  std::string Get(const std::string& path) { return HttpGet(server_->ports().at(0), path); }

  grpc::Status Serializable() {
    etcdserverpb::RangeRequest request;
    request.set_key("k");
    request.set_serializable(true);
    etcdserverpb::RangeResponse response;
    grpc::ClientContext context;
    SetDeadline(context);
    return kv_->Range(&context, request, &response);
  }
};

TEST_F(QuarantinedMember, RejectsReadsAndWrites) {
  ASSERT_TRUE(Put("k", "1").ok());
  corruption_state_.MarkCorrupt(CorruptionKind::kDamage, kFinding);
  ExpectStatus(Put("k", "2"), grpc::StatusCode::UNAVAILABLE, kQuarantined);
  ExpectStatus(Serializable(), grpc::StatusCode::UNAVAILABLE, kQuarantined);
}

// No other member has a copy of its data.
class QuarantinedSoleVoter : public QuarantinedMember {
 protected:
  QuarantinedSoleVoter() { others_ = nullptr; }
};

TEST_F(QuarantinedSoleVoter, ServesReadsAndRejectsWritesWhenDamaged) {
  ASSERT_TRUE(Put("k", "1").ok());
  corruption_state_.MarkCorrupt(CorruptionKind::kDamage, kFinding);
  ExpectStatus(Put("k", "2"), grpc::StatusCode::DATA_LOSS, kCorrupt);
  EXPECT_TRUE(Serializable().ok());
  const etcdserverpb::RangeResponse response = Range("k", "");
  ASSERT_EQ(response.kvs_size(), 1);
  EXPECT_EQ(response.kvs(0).value(), "1");
  EXPECT_EQ(StatusOf(Get("/health")), 503);
}

TEST_F(QuarantinedSoleVoter, RejectsReadsAfterDivergence) {
  corruption_state_.MarkCorrupt(CorruptionKind::kDivergence, kFinding);
  ExpectStatus(Serializable(), grpc::StatusCode::UNAVAILABLE, kQuarantined);
}

TEST_F(QuarantinedMember, EndsStreamsThatWereOpen) {
  const auto watch = etcdserverpb::Watch::NewStub(channel_);
  grpc::ClientContext context;
  SetDeadline(context);
  const auto stream = watch->Watch(&context);
  etcdserverpb::WatchRequest request;
  request.mutable_create_request()->set_key("k");
  ASSERT_TRUE(stream->Write(request));
  etcdserverpb::WatchResponse response;
  ASSERT_TRUE(stream->Read(&response));
  corruption_state_.MarkCorrupt(CorruptionKind::kDamage, kFinding);
  EXPECT_FALSE(stream->Read(&response));
  ExpectStatus(stream->Finish(), grpc::StatusCode::UNAVAILABLE, kQuarantined);
}

TEST_F(QuarantinedMember, ReportsTheCorruption) {
  EXPECT_EQ(StatusOf(Get("/health")), 200);
  EXPECT_NE(Get("/metrics").find("\ncairn_data_damaged 0\n"), std::string::npos);
  corruption_state_.MarkCorrupt(CorruptionKind::kDamage, kFinding);
  EXPECT_EQ(StatusOf(Get("/health")), 503);
  EXPECT_NE(BodyOf(Get("/health?serializable=true")).find(kFinding), std::string::npos);
  EXPECT_EQ(BodyOf(Get("/readyz/data_corruption")),
            std::string("[-]data_corruption failed: ") + kFinding + "\n");
  EXPECT_NE(Get("/metrics").find("\ncairn_data_damaged 1\n"), std::string::npos);

  etcdserverpb::StatusResponse status;
  grpc::ClientContext status_context;
  SetDeadline(status_context);
  ASSERT_TRUE(etcdserverpb::Maintenance::NewStub(channel_)->Status(&status_context, {}, &status).ok());
  ASSERT_EQ(status.errors_size(), 1);
  EXPECT_EQ(status.errors(0), kFinding);

  grpc::health::v1::HealthCheckResponse health;
  grpc::ClientContext health_context;
  SetDeadline(health_context);
  ASSERT_TRUE(grpc::health::v1::Health::NewStub(channel_)->Check(&health_context, {}, &health).ok());
  EXPECT_EQ(health.status(), grpc::health::v1::HealthCheckResponse::NOT_SERVING);
}

TEST_F(QuarantinedMember, StillReportsItsDigests) {
  const auto integrity = cairn::v1::Integrity::NewStub(channel_);
  const auto digest_after = [&](std::uint64_t index) {
    cairn::v1::DigestRequest request;
    request.set_index(index);
    cairn::v1::DigestResponse response;
    grpc::ClientContext context;
    SetDeadline(context);
    const grpc::Status status = integrity->Digest(&context, request, &response);
    EXPECT_TRUE(status.ok()) << status.error_message();
    return response;
  };
  ASSERT_TRUE(Put("k", "1").ok());
  const cairn::v1::DigestResponse first = digest_after(0);
  EXPECT_EQ(first.index(), 1U);
  EXPECT_EQ(first.digest(), database_->digest().value);
  ASSERT_TRUE(Put("k", "2").ok());
  corruption_state_.MarkCorrupt(CorruptionKind::kDamage, kFinding);
  EXPECT_EQ(digest_after(1).digest(), first.digest());
  EXPECT_NE(digest_after(2).digest(), first.digest());
  EXPECT_FALSE(digest_after(3).known());
  EXPECT_EQ(digest_after(0).finding(), kFinding);
}

}  // namespace
}  // namespace cairn::kv::api
