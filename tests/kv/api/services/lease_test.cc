// The unary calls of the Lease service, on the real state. What leases are is tested in
// tests/kv/apply.

#include <gtest/gtest.h>

#include <limits>
#include <set>
#include <string>
#include <thread>

#include "kv/api/services/lease_service.h"
#include "raft/base/status.h"
#include "tests/eventually.h"
#include "tests/kv/api/api_on_database.h"

namespace cairn::kv::api {
namespace {

class LeaseApi : public ApiOnDatabase {
 protected:
  grpc::Status Grant(std::int64_t id, std::int64_t ttl, etcdserverpb::LeaseGrantResponse& response) {
    etcdserverpb::LeaseGrantRequest request;
    request.set_id(id);
    request.set_ttl(ttl);
    grpc::ClientContext context;
    SetDeadline(context);
    return lease_->LeaseGrant(&context, request, &response);
  }
  std::int64_t MustGrant(std::int64_t id, std::int64_t ttl) {
    etcdserverpb::LeaseGrantResponse response;
    const grpc::Status status = Grant(id, ttl, response);
    EXPECT_TRUE(status.ok()) << status.error_message();
    return response.id();
  }
  std::string Rejected(std::int64_t id, std::int64_t ttl) {
    etcdserverpb::LeaseGrantResponse response;
    const grpc::Status status = Grant(id, ttl, response);
    return fmt::format("{} {}", static_cast<int>(status.error_code()), status.error_message());
  }
  etcdserverpb::LeaseTimeToLiveResponse TimeToLive(std::int64_t id, bool keys = false) {
    etcdserverpb::LeaseTimeToLiveRequest request;
    request.set_id(id);
    request.set_keys(keys);
    etcdserverpb::LeaseTimeToLiveResponse response;
    grpc::ClientContext context;
    SetDeadline(context);
    const grpc::Status status = lease_->LeaseTimeToLive(&context, request, &response);
    EXPECT_TRUE(status.ok()) << status.error_message();
    return response;
  }
};

TEST_F(LeaseApi, GrantsWhatWasAskedFor) {
  etcdserverpb::LeaseGrantResponse response;
  ASSERT_TRUE(Grant(0x1abc, 60, response).ok());
  EXPECT_EQ(response.id(), 0x1abc);
  EXPECT_EQ(response.ttl(), 60);
  EXPECT_EQ(response.header().revision(), 1);
  EXPECT_EQ(response.header().member_id(), 1U);
  EXPECT_EQ(Rejected(0x1abc, 60), "9 etcdserver: lease already exists");
}

TEST_F(LeaseApi, ALateGrantIsRenewedBeforeItsResponse) {
  group_->Hold();
  etcdserverpb::LeaseGrantResponse response;
  std::thread client([&] { EXPECT_TRUE(Grant(5, 60, response).ok()); });
  group_->AwaitHeld(1);
  lease_clock_ms_ = 20'000;
  const std::size_t before = group_->proposals();
  group_->Release();
  client.join();
  EXPECT_EQ(response.ttl(), 60);
  EXPECT_EQ(group_->proposals() - before, 1U);
}

TEST_F(LeaseApi, AGrantFailsIfNoTimeIsCertainAtItsResponse) {
  group_->Hold();
  std::thread client([&] { EXPECT_EQ(Rejected(5, 60), "14 etcdserver: request timed out"); });
  group_->AwaitHeld(1);
  lease_clock_ms_ = 60'000;
  // The grant succeeds, and the renewal after it fails.
  group_->ReadBarrier([this](const absl::Status& /*status*/) {
    group_->FailWith(raft::MakeRaftError(raft::RaftError::kTimeout, "no quorum"));
  });
  group_->Release();
  client.join();
  EXPECT_TRUE(database_->leases().leases->Find(LeaseId{5}).has_value());
}

TEST_F(LeaseApi, ALateTimeToLiveHasOnlyTheTimeThatIsLeft) {
  MustGrant(5, 60);
  group_->Hold();
  std::thread client([&] { EXPECT_EQ(TimeToLive(5).ttl(), 39); });
  group_->AwaitHeld(1);
  // The read barrier passes, and the clock entry after it is held.
  const raft::AwaitedStatus passed;
  group_->ReadBarrier([this, set = passed.Setter()](const absl::Status& status) {
    group_->Hold();
    set(status);
  });
  group_->Release();
  EXPECT_TRUE(passed.Wait().ok());
  group_->AwaitHeld(1);
  lease_clock_ms_ = 20'000;
  group_->Release();
  client.join();
}

class LeaseLimit : public ApiOnDatabase {
 protected:
  LeaseLimit() : ApiOnDatabase({.listen = {}, .listen_probes = {}, .max_leases = 1}) {}
};

TEST_F(LeaseLimit, RejectsFurtherGrants) {
  const auto stub = etcdserverpb::Lease::NewStub(channel_);
  EXPECT_TRUE(Eventually([&] {
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(30));
    etcdserverpb::LeaseGrantResponse response;
    return stub->LeaseGrant(&context, {}, &response).error_message() ==
           "etcdserver: the limit of 1 leases is reached: revoke some";
  }));
}

TEST_F(LeaseApi, ChoosesAPositiveIdByDefault) {
  std::set<std::int64_t> ids;
  for (int i = 0; i < 50; ++i) ids.insert(MustGrant(0, 60));
  EXPECT_EQ(ids.size(), 50U);
  EXPECT_GT(*ids.begin(), 0);
  for (int i = 0; i < 1000; ++i) EXPECT_GT(RandomLeaseId(), LeaseId{0});
}

TEST_F(LeaseApi, ANegativeIdIsTheClientsChoice) { EXPECT_EQ(MustGrant(-9, 60), -9); }

TEST_F(LeaseApi, RaisesATimeThatIsTooShortAndRejectsOneThatIsTooLong) {
  for (const std::int64_t ttl :
       {std::numeric_limits<std::int64_t>::min(), std::int64_t{0}, std::int64_t{1}}) {
    etcdserverpb::LeaseGrantResponse response;
    ASSERT_TRUE(Grant(0, ttl, response).ok());
    EXPECT_EQ(response.ttl(), 2);
  }
  EXPECT_EQ(Rejected(1, 9'000'000'001), "11 etcdserver: too large lease TTL");
  EXPECT_EQ(MustGrant(1, 9'000'000'000), 1);
  EXPECT_EQ(Rejected(1, 9'000'000'001), "11 etcdserver: too large lease TTL") << "before the id is looked at";
}

TEST_F(LeaseApi, ReturnsTheRemainingTtlAndOptionallyTheKeys) {
  MustGrant(5, 60);
  ASSERT_TRUE(Put("b", "1", nullptr, 5).ok());
  ASSERT_TRUE(Put("a", "1", nullptr, 5).ok());
  time_ms_ = 10'400;
  ASSERT_TRUE(Put("other", "1").ok());
  etcdserverpb::LeaseTimeToLiveResponse response = TimeToLive(5, /*keys=*/true);
  EXPECT_EQ(response.id(), 5);
  EXPECT_EQ(response.ttl(), 49);
  EXPECT_EQ(response.grantedttl(), 60);
  ASSERT_EQ(response.keys_size(), 2);
  EXPECT_EQ(response.keys(0), "a");
  EXPECT_EQ(response.header().revision(), 4);
  EXPECT_EQ(TimeToLive(5).keys_size(), 0);
}

TEST_F(LeaseApi, TheTtlOfAMissingLeaseIsMinusOne) {
  const etcdserverpb::LeaseTimeToLiveResponse response = TimeToLive(77, /*keys=*/true);
  EXPECT_EQ(response.id(), 77);
  EXPECT_EQ(response.ttl(), -1);
  EXPECT_EQ(response.grantedttl(), 0);
}

TEST_F(LeaseApi, TimeToLiveIsLinearizable) {
  const std::size_t before = group_->barriers();
  TimeToLive(1);
  EXPECT_EQ(group_->barriers(), before + 1);
}

TEST_F(LeaseApi, ListsLeasesByExpiryWithoutRaft) {
  MustGrant(1, 60);
  MustGrant(2, 20);
  MustGrant(3, 40);
  const std::size_t before = group_->barriers() + group_->proposals();
  etcdserverpb::LeaseLeasesResponse response;
  grpc::ClientContext context;
  SetDeadline(context);
  ASSERT_TRUE(lease_->LeaseLeases(&context, {}, &response).ok());
  ASSERT_EQ(response.leases_size(), 3);
  EXPECT_EQ(response.leases(0).id(), 2);
  EXPECT_EQ(response.leases(1).id(), 3);
  EXPECT_EQ(response.leases(2).id(), 1);
  EXPECT_EQ(response.header().revision(), 1);
  EXPECT_EQ(group_->barriers() + group_->proposals(), before);
}

TEST_F(LeaseApi, RevokesWithTheKeysAndRejectsAnUnknownLease) {
  MustGrant(5, 60);
  ASSERT_TRUE(Put("a", "1", nullptr, 5).ok());
  etcdserverpb::LeaseRevokeRequest request;
  request.set_id(5);
  etcdserverpb::LeaseRevokeResponse response;
  grpc::ClientContext context;
  SetDeadline(context);
  ASSERT_TRUE(lease_->LeaseRevoke(&context, request, &response).ok());
  EXPECT_EQ(response.header().revision(), 3);
  EXPECT_EQ(Range("a", "").count(), 0);
  grpc::ClientContext again;
  SetDeadline(again);
  const grpc::Status status = lease_->LeaseRevoke(&again, request, &response);
  EXPECT_EQ(status.error_code(), grpc::StatusCode::NOT_FOUND);
  EXPECT_EQ(status.error_message(), "etcdserver: requested lease not found");
}

}  // namespace
}  // namespace cairn::kv::api
