#include "kv/client/lease.h"

#include <absl/synchronization/notification.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <atomic>
#include <string>

#include "kv/client/client.h"
#include "raft/base/status.h"
#include "tests/kv/client/fake_cluster.h"
#include "tests/kv/client/short_timeout.h"

namespace cairn::kv::client {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::FakeCluster;

TEST(Lease, GrantsWithAnIdOfItsOwnOrOfTheServers) {
  FakeCluster cluster(1);
  Client client(cluster.endpoints());
  const auto chosen = client.lease().Grant(seconds(10));
  ASSERT_TRUE(chosen.ok()) << MessageOf(chosen.status());
  EXPECT_NE(chosen->id(), 0);
  EXPECT_EQ(chosen->ttl(), 10);
  EXPECT_EQ(client.lease().Grant(seconds(20), 7)->id(), 7);
  const absl::Status again = client.lease().Grant(seconds(20), 7).status();
  EXPECT_TRUE(absl::IsFailedPrecondition(again));
  EXPECT_EQ(OutcomeOf(again), Outcome::kNotApplied);
}

TEST(Lease, ReportsRemainingTtlAndKeys) {
  FakeCluster cluster(1);
  Client client(cluster.endpoints());
  cluster.AddLease(7, 30);
  pb::PutRequest put;
  put.set_key("k");
  put.set_lease(7);
  ASSERT_TRUE(client.kv().Put(put).ok());
  EXPECT_EQ(client.lease().TimeToLive(7)->grantedttl(), 30);
  EXPECT_EQ(client.lease().TimeToLive(7)->keys_size(), 0);
  const auto with_keys = client.lease().TimeToLive(7, AttachedKeys::kInclude);
  ASSERT_TRUE(with_keys.ok());
  ASSERT_EQ(with_keys->keys_size(), 1);
  EXPECT_EQ(with_keys->keys(0), "k");
  EXPECT_EQ(client.lease().TimeToLive(8)->ttl(), -1);
}

TEST(Lease, ListsAndRevokes) {
  FakeCluster cluster(1);
  Client client(cluster.endpoints());
  cluster.AddLease(7, 30);
  cluster.AddLease(8, 30);
  EXPECT_EQ(client.lease().List()->leases_size(), 2);
  EXPECT_TRUE(client.lease().Revoke(7).ok());
  EXPECT_TRUE(absl::IsNotFound(client.lease().Revoke(7).status()));
  EXPECT_EQ(client.lease().List()->leases_size(), 1);
}

TEST(Lease, OnlyAGrantWithoutAnIdIsRetried) {
  const auto run = [](milliseconds timeout) {
    FakeCluster cluster(2);
    Client client(cluster.endpoints());
    testing::ConnectAll(client.endpoints());
    cluster.Freeze(0);
    CallOptions options;
    options.timeout = timeout;
    options.attempt_timeout = timeout / 3;
    const absl::Status status = client.lease().Grant(seconds(10), 7, options).status();
    if (cluster.calls(0) == 0) return false;
    EXPECT_TRUE(absl::IsDeadlineExceeded(status));
    EXPECT_EQ(OutcomeOf(status), Outcome::kUnknown);
    EXPECT_EQ(cluster.calls(1), 0);

    Client other(cluster.endpoints());
    options.timeout = milliseconds(5000);
    EXPECT_TRUE(other.lease().Grant(seconds(10), 0, options).ok());
    cluster.Thaw(0);
    return cluster.calls(1) == 1;
  };
  EXPECT_TRUE(testing::WithShortTimeout(milliseconds(300), run));
}

TEST(Lease, ARevocationIsNotRepeated) {
  const auto run = [](milliseconds timeout) {
    FakeCluster cluster(2);
    Client client(cluster.endpoints());
    testing::ConnectAll(client.endpoints());
    cluster.AddLease(7, 30);
    cluster.Freeze(0);
    CallOptions options;
    options.timeout = timeout;
    const absl::Status status = client.lease().Revoke(7, options).status();
    if (cluster.calls(0) == 0) return false;
    EXPECT_EQ(OutcomeOf(status), Outcome::kUnknown);
    EXPECT_EQ(cluster.calls(1), 0);
    cluster.Thaw(0);
    return true;
  };
  EXPECT_TRUE(testing::WithShortTimeout(milliseconds(150), run));
}

TEST(Lease, KeepAliveOnceRenewsItAndEndsItsStream) {
  FakeCluster cluster(1);
  Client client(cluster.endpoints());
  testing::ConnectAll(client.endpoints());
  cluster.AddLease(7, 30);
  const auto response = client.lease().KeepAliveOnce(7);
  ASSERT_TRUE(response.ok()) << MessageOf(response.status());
  EXPECT_EQ(response->id(), 7);
  EXPECT_EQ(response->ttl(), 30);
  ASSERT_EQ(cluster.renewals().size(), 1U);
  EXPECT_TRUE(cluster.renewals()[0].wanted_leader);
}

// Only the request with this number gets a response, and only once there have been two.
class RespondsToOneOfTwo final : public pb::Lease::Service {
 public:
  explicit RespondsToOneOfTwo(int chosen) : chosen_(chosen) {}

  grpc::Status LeaseKeepAlive(
      grpc::ServerContext* /*context*/,
      grpc::ServerReaderWriter<pb::LeaseKeepAliveResponse, pb::LeaseKeepAliveRequest>* stream) override {
    for (pb::LeaseKeepAliveRequest request; stream->Read(&request);) {
      pb::LeaseKeepAliveResponse response;
      response.set_id(request.id());
      response.set_ttl(30);
      const int number = ++requests_;
      if (number == 2) second_.Notify();
      if (number == chosen_ && second_.WaitForNotificationWithTimeout(absl::Seconds(20)))
        stream->Write(response);
    }
    return grpc::Status::OK;
  }

 private:
  const int chosen_;
  std::atomic<int> requests_ = 0;
  absl::Notification second_;
};

void ExpectRenewalBy(int request) {
  RespondsToOneOfTwo proxy(request);
  int port = 0;
  const auto server = grpc::ServerBuilder()
                          .AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port)
                          .RegisterService(&proxy)
                          .BuildAndStart();
  Client client({*ParseEndpoint("127.0.0.1:" + std::to_string(port))});
  CallOptions options;
  options.attempt_timeout = milliseconds(100);
  options.timeout = seconds(20);
  const auto response = client.lease().KeepAliveOnce(7, options);
  ASSERT_TRUE(response.ok()) << MessageOf(response.status());
  EXPECT_EQ(response->ttl(), 30);
}

TEST(Lease, KeepAliveOnceAsksItsSoleEndpointAgainAfterALostResponse) { ExpectRenewalBy(2); }

TEST(Lease, KeepAliveOnceTakesALateResponseOfItsSoleEndpoint) { ExpectRenewalBy(1); }

TEST(Lease, KeepAliveOnceOfAMissingLeaseIsNotFound) {
  FakeCluster cluster(2);
  Client client(cluster.endpoints());
  testing::ConnectAll(client.endpoints());
  const absl::Status status = client.lease().KeepAliveOnce(7).status();
  EXPECT_TRUE(absl::IsNotFound(status));
  EXPECT_EQ(MessageOf(status), "etcdserver: requested lease not found");
  EXPECT_EQ(EndpointOf(status), cluster.endpoints()[0].name);
  EXPECT_EQ(cluster.renewals().size(), 1U);
}

TEST(Lease, KeepAliveOnceLeavesANodeThatIsFrozenOrHasNoLeader) {
  FakeCluster cluster(3);
  Client client(cluster.endpoints());
  testing::ConnectAll(client.endpoints());
  cluster.AddLease(7, 30);
  cluster.Freeze(0);
  cluster.FailWith(1, {grpc::StatusCode::UNAVAILABLE, "etcdserver: no leader"});
  CallOptions options;
  options.attempt_timeout = milliseconds(100);
  EXPECT_TRUE(client.lease().KeepAliveOnce(7, options).ok());
  ASSERT_FALSE(cluster.renewals().empty());  // A late response causes a second renewal.
  EXPECT_EQ(cluster.renewals()[0].node, 2U);
  cluster.Thaw(0);
}

}  // namespace
}  // namespace cairn::kv::client
