#include "kv/client/keep_alive.h"

#include <absl/synchronization/mutex.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <optional>

#include "kv/client/client.h"
#include "raft/base/status.h"
#include "tests/eventually.h"
#include "tests/kv/client/fake_cluster.h"
#include "tests/kv/client/short_timeout.h"

namespace cairn::kv::client {
namespace {

using std::chrono::milliseconds;
using testing::FakeCluster;
using testing::Renewal;

constexpr absl::Duration kLong = absl::Seconds(20);
constexpr std::int64_t kLease = 7;

// A lease holder that records its callbacks.
class Owner {
 public:
  KeepAliveCallbacks callbacks() {
    return {.answered =
                [this](const pb::LeaseKeepAliveResponse& response) {
                  const absl::MutexLock lock(&mu_);
                  EXPECT_FALSE(end_.has_value()) << "an answer after the end";
                  EXPECT_EQ(response.id(), kLease);
                  members_.push_back(response.header().member_id());
                },
            .ended =
                [this](const absl::Status& status) {
                  const absl::MutexLock lock(&mu_);
                  EXPECT_FALSE(end_.has_value()) << "two ends";
                  end_ = status;
                }};
  }

  // Waits for that many responses in total or, given a member, for one from that member.
  void WaitForResponses(std::size_t count) {
    WaitFor([&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) { return members_.size() >= count; });
  }
  void WaitForResponseOf(std::uint64_t member) {
    WaitFor([&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
      return std::find(members_.begin(), members_.end(), member) != members_.end();
    });
  }
  void WaitForResponsesOrEnd(std::size_t count) {
    WaitFor([&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) { return members_.size() >= count || end_; });
  }
  absl::Status WaitForEnd() {
    WaitFor([&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) { return end_.has_value(); });
    const absl::MutexLock lock(&mu_);
    return end_.value_or(absl::UnknownError("it did not end"));
  }

  std::size_t responses() const {
    const absl::MutexLock lock(&mu_);
    return members_.size();
  }
  std::optional<absl::Status> end() const {
    const absl::MutexLock lock(&mu_);
    return end_;
  }

 private:
  template <typename Done>
  void WaitFor(const Done& done) {
    const absl::MutexLock lock(&mu_);
    const bool came = mu_.AwaitWithTimeout(absl::Condition(&done), kLong);
    EXPECT_TRUE(came) << members_.size() << " answers; ended: " << end_.has_value();
  }

  mutable absl::Mutex mu_;
  std::vector<std::uint64_t> members_ ABSL_GUARDED_BY(mu_);  // The responding members, in order.
  std::optional<absl::Status> end_ ABSL_GUARDED_BY(mu_);
};

KeepAliveOptions Options(milliseconds life = milliseconds(20'000)) {
  KeepAliveOptions options;
  options.lease = kLease;
  options.life = life;
  return options;
}

TEST(KeepAlive, RenewsTheLeaseAgainAndAgainOnOneStream) {
  const auto run = [](std::chrono::seconds ttl) {
    FakeCluster cluster(1);
    Client client(cluster.endpoints());
    cluster.AddLease(kLease, ttl.count());
    Owner owner;
    const auto keep_alive = client.KeepLeaseAlive(Options(), owner.callbacks());
    owner.WaitForResponsesOrEnd(3);
    keep_alive->Stop();
    for (const Renewal& renewal : cluster.renewals()) {
      EXPECT_EQ(renewal.lease, kLease);
      EXPECT_TRUE(renewal.wanted_leader);
    }
    return owner.responses() >= 3;
  };
  EXPECT_TRUE(testing::WithShortTimeout(std::chrono::seconds(2), run));
}

TEST(KeepAlive, StopEndsItWithOkAndNothingComesAfterwards) {
  FakeCluster cluster(1);
  Client client(cluster.endpoints());
  cluster.AddLease(kLease, 60);
  Owner owner;
  const auto keep_alive = client.KeepLeaseAlive(Options(), owner.callbacks());
  owner.WaitForResponses(1);
  keep_alive->Stop();
  ASSERT_TRUE(owner.end().has_value());
  EXPECT_TRUE(owner.end()->ok());
  // Again it does nothing, nor does the destructor.
  keep_alive->Stop();
}

TEST(KeepAlive, StopDoesNotWaitForANodeThatIsSilent) {
  FakeCluster cluster(1);
  Client client(cluster.endpoints());
  cluster.AddLease(kLease, 60);
  cluster.Freeze(0);
  Owner owner;
  KeepAliveOptions options = Options(std::chrono::hours(10));
  options.answer_timeout = std::chrono::hours(1);  // So a stop that waits does not return.
  const auto keep_alive = client.KeepLeaseAlive(options, owner.callbacks());
  keep_alive->Stop();
  EXPECT_TRUE(owner.end()->ok());
  cluster.Thaw(0);
}

TEST(KeepAlive, TheDestructorStopsIt) {
  FakeCluster cluster(1);
  Client client(cluster.endpoints());
  cluster.AddLease(kLease, 60);
  Owner owner;
  {
    const auto keep_alive = client.KeepLeaseAlive(Options(), owner.callbacks());
  }
  ASSERT_TRUE(owner.end().has_value());
  EXPECT_TRUE(owner.end()->ok());
}

TEST(KeepAlive, DoesWithoutCallbacks) {
  FakeCluster cluster(1);
  Client client(cluster.endpoints());
  cluster.AddLease(kLease, 1);
  const auto keep_alive = client.KeepLeaseAlive(Options(), {});
  EXPECT_TRUE(Eventually([&] { return cluster.renewals().size() >= 2; })) << "the second follows a response";
  keep_alive->Stop();
}

TEST(KeepAlive, FailsOverWhenItsMemberDies) {
  FakeCluster cluster(3);
  Client client(cluster.endpoints());
  testing::ConnectAll(client.endpoints());
  cluster.AddLease(kLease, 20);
  Owner owner;
  KeepAliveOptions options = Options();
  options.first = 1;
  const auto keep_alive = client.KeepLeaseAlive(options, owner.callbacks());
  owner.WaitForResponseOf(2);  // Members count from 1.
  cluster.Kill(1);
  owner.WaitForResponseOf(3);
  EXPECT_FALSE(owner.end().has_value());
}

TEST(KeepAlive, FailsOverOnATimeoutOrRejection) {
  FakeCluster cluster(3);
  Client client(cluster.endpoints());
  cluster.AddLease(kLease, 3);
  cluster.Freeze(0);
  cluster.FailWith(1, {grpc::StatusCode::UNAVAILABLE, "etcdserver: no leader"});
  Owner owner;
  KeepAliveOptions options = Options();
  options.answer_timeout = milliseconds(100);
  const auto keep_alive = client.KeepLeaseAlive(options, owner.callbacks());
  owner.WaitForResponseOf(3);
  cluster.Thaw(0);
}

TEST(KeepAlive, WaitsForItsOnlyNodeToComeBack) {
  FakeCluster cluster(1);
  Client client(cluster.endpoints());
  cluster.AddLease(kLease, 20);
  Owner owner;
  const auto keep_alive = client.KeepLeaseAlive(Options(milliseconds(20'000)), owner.callbacks());
  owner.WaitForResponses(1);
  cluster.Kill(0);
  cluster.Restart(0);
  owner.WaitForResponses(2);
  EXPECT_FALSE(owner.end().has_value());
}

TEST(KeepAlive, EndsWhenTheLeaseIsGone) {
  const auto run = [](std::chrono::seconds ttl) {
    FakeCluster cluster(1);
    Client client(cluster.endpoints());
    cluster.AddLease(kLease, ttl.count());
    Owner owner;
    const auto keep_alive = client.KeepLeaseAlive(Options(), owner.callbacks());
    owner.WaitForResponses(1);
    cluster.RemoveLease(kLease);
    const absl::Status end = owner.WaitForEnd();
    if (absl::IsUnavailable(end)) return false;
    EXPECT_TRUE(absl::IsNotFound(end));
    EXPECT_EQ(MessageOf(end), "etcdserver: requested lease not found");
    EXPECT_EQ(EndpointOf(end), cluster.endpoints()[0].name);
    return true;
  };
  EXPECT_TRUE(testing::WithShortTimeout(std::chrono::seconds(2), run));
}

TEST(KeepAlive, EndsWhenTheTtlPassesWithoutAResponse) {
  FakeCluster cluster(2);
  Client client(cluster.endpoints());
  cluster.AddLease(kLease, 1);
  Owner owner;
  const auto keep_alive = client.KeepLeaseAlive(Options(milliseconds(60'000)), owner.callbacks());
  owner.WaitForResponses(1);
  cluster.Kill(0);
  cluster.Kill(1);
  const absl::Status end = owner.WaitForEnd();
  EXPECT_TRUE(absl::IsUnavailable(end));
  EXPECT_NE(MessageOf(end).find("lease 0000000000000007 was not renewed in time"), std::string_view::npos);
  EXPECT_FALSE(EndpointOf(end).empty());
  EXPECT_FALSE(AdviceOf(end).empty());
}

TEST(KeepAlive, WithoutARenewalEndsAtTheEstimatedTtl) {
  FakeCluster cluster(1);
  Client client(cluster.endpoints());
  cluster.AddLease(kLease, 60);
  cluster.Freeze(0);
  Owner owner;
  const auto start = std::chrono::steady_clock::now();
  const auto keep_alive = client.KeepLeaseAlive(Options(milliseconds(200)), owner.callbacks());
  EXPECT_TRUE(absl::IsUnavailable(owner.WaitForEnd()));
  EXPECT_GE(std::chrono::steady_clock::now() - start, milliseconds(200));
  EXPECT_EQ(owner.responses(), 0U);
  cluster.Thaw(0);
}

}  // namespace
}  // namespace cairn::kv::client
