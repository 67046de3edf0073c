// Requests that would exceed the quota.

#include <gtest/gtest.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>

#include "etcd/rpc.grpc.pb.h"
#include "kv/space/backend_quota.h"
#include "tests/kv/api/api_test_base.h"

namespace cairn::kv::api {
namespace {

class SpaceCheck : public ApiTest {
 protected:
  SpaceCheck() {
    quota_ = &free_bytes_;
    free_bytes_.Step();
  }

  void ExpectNoSpace(const grpc::Status& status) {
    ExpectStatus(status, grpc::StatusCode::RESOURCE_EXHAUSTED, "etcdserver: mvcc: database space exceeded");
  }
  grpc::Status PutInTxn(const std::string& key, const std::string& value) {
    etcdserverpb::TxnRequest txn;
    txn.add_failure()->mutable_request_put()->set_key(key);
    txn.mutable_failure(0)->mutable_request_put()->set_value(value);
    etcdserverpb::TxnResponse response;
    grpc::ClientContext context;
    SetDeadline(context);
    return kv_->Txn(&context, txn, &response);
  }
  grpc::Status Grant() {
    etcdserverpb::LeaseGrantRequest request;
    request.set_ttl(60);
    etcdserverpb::LeaseGrantResponse response;
    grpc::ClientContext context;
    SetDeadline(context);
    return etcdserverpb::Lease::NewStub(channel_)->LeaseGrant(&context, request, &response);
  }

  std::atomic<std::uint64_t> size_ = 9'000;
  BackendQuota free_bytes_{group_,
                           {.bytes = 10'000, .self = raft::NodeId{kMemberId}},
                           [this] { return size_.load(); },
                           [this] { return alarms_; }};
};

TEST_F(SpaceCheck, APutThatFitsIsMadeAndOneThatDoesNotRaisesTheAlarm) {
  Start();
  EXPECT_TRUE(Put("k", std::string(100, 'v')).ok());
  EXPECT_EQ(group_.proposals(), 1U);
  ExpectNoSpace(Put("k", std::string(1000, 'v')));
  EXPECT_EQ(group_.proposals(), 2U) << "the alarm, and not the put";
  EXPECT_EQ(store_.current_revision(), Revision{2});
}

TEST_F(SpaceCheck, AWriteIsChargedOnce) {
  Start();
  EXPECT_TRUE(Put("k", std::string(700, 'v')).ok());
  free_bytes_.Step();
  EXPECT_TRUE(PutInTxn("k", std::string(700, 'v')).ok());
}

TEST_F(SpaceCheck, AnOversizeWriteIsTooLargeAndRaisesNoAlarm) {
  Start();
  const std::string value(options_.max_request_bytes, 'v');
  ExpectStatus(Put("k", value), grpc::StatusCode::INVALID_ARGUMENT, "etcdserver: request is too large");
  ExpectStatus(PutInTxn("k", value), grpc::StatusCode::INVALID_ARGUMENT, "etcdserver: request is too large");
  EXPECT_EQ(group_.proposals(), 0U);
}

TEST_F(SpaceCheck, WhereTheAlarmIsOnNothingIsProposed) {
  alarms_ =
      std::make_shared<const Alarms>(Alarms{.raised = {{.member = kMemberId, .type = AlarmType::kNoSpace}}});
  Start();
  ExpectNoSpace(Put("k", std::string(1000, 'v')));
  ExpectNoSpace(PutInTxn("k", std::string(1000, 'v')));
  EXPECT_EQ(group_.proposals(), 0U);
}

TEST_F(SpaceCheck, DefragmentFreesQuotaBeforeItResponds) {
  defragment_ = [this] {
    size_ = 1'000;
    return absl::OkStatus();
  };
  Start();
  ASSERT_TRUE(Defragment().ok());
  EXPECT_TRUE(Put("k", std::string(1000, 'v')).ok());
}

TEST_F(SpaceCheck, LeasesUseQuotaAndDeletionsDoNot) {
  Start();
  while (free_bytes_.TryReserve(64)) {
  }
  ExpectNoSpace(Grant());
  etcdserverpb::DeleteRangeRequest request;
  request.set_key("k");
  etcdserverpb::DeleteRangeResponse response;
  grpc::ClientContext context;
  SetDeadline(context);
  EXPECT_TRUE(kv_->DeleteRange(&context, request, &response).ok());
}

}  // namespace
}  // namespace cairn::kv::api
