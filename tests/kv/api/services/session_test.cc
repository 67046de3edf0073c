// Requests that stand in a session, by the metadata of their calls.

#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <string>

#include "cairn/session.grpc.pb.h"
#include "etcd/rpc.grpc.pb.h"
#include "tests/kv/api/api_on_database.h"

namespace cairn::kv::api {
namespace {

using Metadata = std::map<std::string, std::string>;

class SessionCalls : public ApiOnDatabase {
 protected:
  SessionCalls() : session_(cairn::v1::Session::NewStub(channel_)) {
    cairn::v1::OpenSessionRequest request;
    cairn::v1::OpenSessionResponse response;
    grpc::ClientContext context;
    SetDeadline(context);
    const grpc::Status status = session_->Open(&context, request, &response);
    EXPECT_TRUE(status.ok()) << status.error_message();
    EXPECT_EQ(response.ttl(), 60);
    EXPECT_EQ(response.header().member_id(), 1U);
    id_ = response.id();
  }

  Metadata Place(int sequence) const {
    return {{"cairn-session", std::to_string(id_)}, {"cairn-sequence", std::to_string(sequence)}};
  }

  grpc::Status PutWith(const Metadata& metadata, const std::string& value,
                       etcdserverpb::PutResponse* response = nullptr) {
    etcdserverpb::PutRequest request;
    request.set_key("k");
    request.set_value(value);
    request.set_prev_kv(true);
    etcdserverpb::PutResponse ignored;
    grpc::ClientContext context;
    SetDeadline(context);
    for (const auto& [key, text] : metadata) context.AddMetadata(key, text);
    return kv_->Put(&context, request, response != nullptr ? response : &ignored);
  }

  const std::unique_ptr<cairn::v1::Session::Stub> session_;
  std::int64_t id_ = 0;
};

TEST_F(SessionCalls, ARetriedGrantPromisesNoTimeForALeaseThatHasEnded) {
  const auto grant = [this] {
    etcdserverpb::LeaseGrantRequest request;
    request.set_id(5);
    request.set_ttl(60);
    etcdserverpb::LeaseGrantResponse response;
    grpc::ClientContext context;
    SetDeadline(context);
    for (const auto& [key, text] : Place(1)) context.AddMetadata(key, text);
    const grpc::Status status = lease_->LeaseGrant(&context, request, &response);
    return status.ok() ? std::to_string(response.ttl()) : status.error_message();
  };
  EXPECT_EQ(grant(), "60");
  EXPECT_EQ(grant(), "60");
  etcdserverpb::LeaseRevokeRequest revoke;
  revoke.set_id(5);
  etcdserverpb::LeaseRevokeResponse revoked;
  grpc::ClientContext context;
  SetDeadline(context);
  ASSERT_TRUE(lease_->LeaseRevoke(&context, revoke, &revoked).ok());
  EXPECT_EQ(grant(), "etcdserver: request timed out");
}

TEST_F(SessionCalls, ARetryGetsTheCachedResponse) {
  ASSERT_TRUE(PutWith(Place(1), "one").ok());
  etcdserverpb::PutResponse first;
  ASSERT_TRUE(PutWith(Place(2), "two", &first).ok());
  ASSERT_TRUE(Put("k", "another's").ok()) << "who says nothing of sessions is in none";
  etcdserverpb::PutResponse again;
  ASSERT_TRUE(PutWith(Place(2), "two", &again).ok());
  EXPECT_EQ(again.SerializeAsString(), first.SerializeAsString());
  EXPECT_EQ(first.prev_kv().value(), "one");
  EXPECT_EQ(Range("k", "").kvs(0).value(), "another's");
  ExpectStatus(
      PutWith(Place(1), "one"), grpc::StatusCode::OUT_OF_RANGE,
      "cairn: the response to this sequence number was acknowledged by the client and is no longer cached");
}

TEST_F(SessionCalls, MayArriveInAnyOrderWithExplicitAcknowledgements) {
  Metadata second = Place(2);
  second.emplace("cairn-answered", "0");
  EXPECT_TRUE(PutWith(second, "two").ok());
  EXPECT_TRUE(PutWith(Place(1), "one").ok());
  EXPECT_TRUE(PutWith(Place(3), "three").ok());
  EXPECT_EQ(PutWith(second, "two").error_code(), grpc::StatusCode::OUT_OF_RANGE);
}

TEST_F(SessionCalls, RejectInvalidMetadata) {
  const std::string sentence =
      "cairn: a request in a session has cairn-session and cairn-sequence, both decimal numbers above 0";
  const std::string id = std::to_string(id_);
  for (const Metadata& metadata : std::initializer_list<Metadata>{
           {{"cairn-session", id}},
           {{"cairn-sequence", "1"}},
           {{"cairn-session", id}, {"cairn-sequence", "0"}},
           {{"cairn-session", id}, {"cairn-sequence", "-1"}},
           {{"cairn-session", "x"}, {"cairn-sequence", "1"}},
           {{"cairn-session", id}, {"cairn-sequence", "2"}, {"cairn-answered", "all"}}}) {
    ExpectStatus(PutWith(metadata, "v"), grpc::StatusCode::INVALID_ARGUMENT, sentence);
  }
  EXPECT_EQ(CurrentRevision(), 1);
  EXPECT_EQ(PutWith({{"cairn-session", "5"}, {"cairn-sequence", "1"}}, "v").error_code(),
            grpc::StatusCode::NOT_FOUND);
}

TEST_F(SessionCalls, ReadsIgnoreTheSessionAndUnsupportedMethodsRejectIt) {
  grpc::ClientContext context;
  SetDeadline(context);
  for (const auto& [key, text] : Place(1)) context.AddMetadata(key, text);
  etcdserverpb::RangeRequest range;
  range.set_key("k");
  etcdserverpb::RangeResponse found;
  EXPECT_TRUE(kv_->Range(&context, range, &found).ok());
  grpc::ClientContext other;
  SetDeadline(other);
  for (const auto& [key, text] : Place(1)) other.AddMetadata(key, text);
  etcdserverpb::AlarmResponse alarm;
  const auto maintenance = etcdserverpb::Maintenance::NewStub(channel_);
  EXPECT_EQ(maintenance->Alarm(&other, {}, &alarm).error_code(), grpc::StatusCode::INVALID_ARGUMENT);
}

TEST_F(SessionCalls, GrantALeaseOnceThoughItsIdIsChosenHere) {
  std::int64_t granted = 0;
  for (int i = 0; i < 2; ++i) {
    grpc::ClientContext context;
    SetDeadline(context);
    for (const auto& [key, text] : Place(1)) context.AddMetadata(key, text);
    etcdserverpb::LeaseGrantRequest request;
    request.set_ttl(60);
    etcdserverpb::LeaseGrantResponse response;
    ASSERT_TRUE(lease_->LeaseGrant(&context, request, &response).ok());
    EXPECT_TRUE(granted == 0 || response.id() == granted);
    granted = response.id();
  }
  EXPECT_EQ(database_->leases().leases->size(), 1U);
}

TEST_F(SessionCalls, EndWithTheSession) {
  const auto keep_alive = [this] {
    cairn::v1::KeepSessionRequest request;
    request.set_id(id_);
    cairn::v1::OpenSessionResponse response;
    grpc::ClientContext context;
    SetDeadline(context);
    const grpc::Status status = session_->KeepAlive(&context, request, &response);
    EXPECT_EQ(status.ok() ? response.ttl() : 60, 60);
    return status.error_code();
  };
  EXPECT_EQ(keep_alive(), grpc::StatusCode::OK);
  cairn::v1::CloseSessionRequest request;
  request.set_id(id_);
  cairn::v1::CloseSessionResponse response;
  grpc::ClientContext context;
  SetDeadline(context);
  EXPECT_TRUE(session_->Close(&context, request, &response).ok());
  EXPECT_EQ(keep_alive(), grpc::StatusCode::NOT_FOUND);
  ExpectStatus(PutWith(Place(1), "v"), grpc::StatusCode::NOT_FOUND,
               "cairn: there is no such session, or its time is over: open another one");
}

}  // namespace
}  // namespace cairn::kv::api
