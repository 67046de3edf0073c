#include "kv/client/session.h"

#include <absl/synchronization/notification.h>
#include <gtest/gtest.h>

#include "raft/base/status.h"
#include "tests/kv/client/fake_cluster.h"
#include "tests/kv/client/short_timeout.h"

namespace cairn::kv::client {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::FakeCluster;

constexpr absl::Duration kLongWait = absl::Seconds(20);

bool LostInTime(const Session& session) {
  absl::Notification lost;
  const std::stop_callback on_lost(session.lost(), [&] { lost.Notify(); });
  return lost.WaitForNotificationWithTimeout(kLongWait);
}

TEST(Session, KeepsItsLeaseAliveAndRevokesItWhenClosed) {
  FakeCluster cluster(1);
  Client client(cluster.endpoints());
  const auto session = Session::Open(client, {.ttl = seconds(60)});
  ASSERT_TRUE(session.ok()) << MessageOf(session.status());
  EXPECT_NE((*session)->lease(), 0);
  EXPECT_TRUE((*session)->status().ok());
  EXPECT_FALSE((*session)->lost().stop_requested());
  EXPECT_EQ(client.lease().List()->leases_size(), 1);
  EXPECT_TRUE((*session)->Close().ok());
  EXPECT_EQ(client.lease().List()->leases_size(), 0);
  EXPECT_TRUE((*session)->lost().stop_requested());
  EXPECT_TRUE(absl::IsCancelled((*session)->status()));
  EXPECT_TRUE((*session)->Close().ok()) << "the second time it does nothing";
}

TEST(Session, ReportsARevokedLease) {
  const auto run = [](seconds ttl) {
    FakeCluster cluster(1);
    Client client(cluster.endpoints());
    const auto session = Session::Open(client, {.ttl = ttl});
    EXPECT_TRUE(session.ok());
    if (!session.ok()) return false;
    cluster.RemoveLease((*session)->lease());
    EXPECT_TRUE(LostInTime(**session));
    if (absl::IsUnavailable((*session)->status())) return false;
    EXPECT_TRUE(absl::IsNotFound((*session)->status())) << MessageOf((*session)->status());
    EXPECT_TRUE((*session)->Close().ok()) << "it is gone, as was wanted";
    return true;
  };
  EXPECT_TRUE(testing::WithShortTimeout(seconds(2), run));
}

TEST(Session, ReportsAMissedRenewal) {
  FakeCluster cluster(1);
  Client client(cluster.endpoints());
  const auto session = Session::Open(client, {.ttl = seconds(1)});
  ASSERT_TRUE(session.ok());
  cluster.Kill(0);
  ASSERT_TRUE(LostInTime(**session));
  EXPECT_TRUE(absl::IsUnavailable((*session)->status())) << MessageOf((*session)->status());
}

TEST(Session, LeavesItsLeaseToExpireUnlessClosed) {
  FakeCluster cluster(1);
  Client client(cluster.endpoints());
  {
    ASSERT_TRUE(Session::Open(client).ok());
  }
  EXPECT_EQ(client.lease().List()->leases_size(), 1);
}

TEST(Session, OpenFailsWithoutALease) {
  FakeCluster cluster(1);
  Client client(cluster.endpoints());
  cluster.FailWith(0, {grpc::StatusCode::RESOURCE_EXHAUSTED, "etcdserver: mvcc: database space exceeded"});
  SessionOptions options;
  options.call.timeout = milliseconds(200);
  EXPECT_FALSE(Session::Open(client, options).ok());
}

}  // namespace
}  // namespace cairn::kv::client
