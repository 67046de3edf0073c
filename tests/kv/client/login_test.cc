#include "kv/client/login.h"

#include <gtest/gtest.h>

#include <future>
#include <mutex>
#include <thread>

#include "kv/client/client.h"
#include "raft/base/status.h"
#include "tests/kv/client/fake_cluster.h"
#include "tests/kv/client/short_timeout.h"

namespace cairn::kv::client {
namespace {

class Logins : public ::testing::Test {
 protected:
  absl::Status Write() {
    pb::PutRequest request;
    request.set_key("k");
    return client.kv().Put(request, {.timeout = std::chrono::seconds(30)}).status();
  }

  testing::FakeCluster cluster{2};
  Client client{cluster.endpoints(), {.user = "ann", .password = "secret"}};
};

TEST_F(Logins, ConcurrentCallersShareOneLoginPerToken) {
  for (int round = 1; round <= 3; ++round) {
    cluster.RequirePassword("secret");
    const std::int64_t before = cluster.revision();
    std::vector<std::jthread> writers;
    for (int i = 0; i < 8; ++i) writers.emplace_back([&] { EXPECT_EQ(Write(), absl::OkStatus()); });
    writers.clear();
    EXPECT_EQ(cluster.logins(), round);
    EXPECT_EQ(cluster.revision(), before + 8);
  }
}

TEST_F(Logins, AuthenticationMayBeEnabledLater) {
  EXPECT_TRUE(Write().ok());
  EXPECT_TRUE(Write().ok());
  cluster.RequirePassword("secret");
  EXPECT_TRUE(Write().ok());
  EXPECT_EQ(cluster.logins(), 2);
}

TEST_F(Logins, WrongPasswordIsTriedOnceAndNothingIsSent) {
  cluster.RequirePassword("other");
  const absl::Status status = Write();
  EXPECT_EQ(MessageOf(status), "etcdserver: authentication failed, invalid user ID or password");
  EXPECT_EQ(OutcomeOf(status), Outcome::kNotApplied);
  EXPECT_EQ(cluster.logins(), 1);
  EXPECT_EQ(MessageOf(client.Watch({.key = "k"})->Next(std::chrono::seconds(30)).status()),
            MessageOf(status));
  EXPECT_EQ(cluster.calls(0) + cluster.calls(1), 0);
}

TEST_F(Logins, RefreshesAreBounded) {
  for (const std::size_t node : {0U, 1U})
    cluster.FailWith(node, {grpc::StatusCode::INVALID_ARGUMENT, "etcdserver: user name is empty"});
  EXPECT_TRUE(absl::IsInvalidArgument(Write()));
  EXPECT_EQ(cluster.logins(), 1 + CallToken::kMaxRefreshes);
}

TEST_F(Logins, AMemberThatRejectsEveryTokenIsLeft) {
  const std::chrono::seconds timeout{30};
  cluster.AddLease(1, 30);
  for (const grpc::Status& rejection :
       {grpc::Status(grpc::StatusCode::INVALID_ARGUMENT, "etcdserver: revision of auth store is old"),
        grpc::Status(grpc::StatusCode::UNAUTHENTICATED, "etcdserver: invalid auth token")}) {
    cluster.FailWith(0, rejection);
    Client fresh(cluster.endpoints(), {.user = "ann", .password = "secret"});
    pb::PutRequest request;
    request.set_key("k");
    const std::int64_t before = cluster.revision();
    EXPECT_EQ(fresh.kv().Put(request, {.timeout = timeout}).status(), absl::OkStatus());
    EXPECT_EQ(cluster.revision(), before + 1);

    const auto watcher =
        fresh.Watch({.key = "k", .start_revision = before + 1, .first = 0, .first_open_timeout = timeout});
    EXPECT_EQ(watcher->Next(timeout).status(), absl::OkStatus());

    std::promise<absl::Status> first;
    std::once_flag once;
    const auto report = [&](const absl::Status& status) {
      std::call_once(once, [&] { first.set_value(status); });
    };
    const auto keep = fresh.KeepLeaseAlive(
        {.lease = 1, .life = timeout, .first = 0},
        {.answered = [&](const pb::LeaseKeepAliveResponse&) { report(absl::OkStatus()); }, .ended = report});
    EXPECT_EQ(first.get_future().get(), absl::OkStatus());
  }
}

TEST_F(Logins, OnlySerializableReadsGoToAMemberWithoutLeader) {
  cluster.RequirePassword("secret");
  cluster.LoseLeader(0);
  testing::ConnectAll(client.endpoints());
  pb::RangeRequest request;
  request.set_key("k");
  request.set_serializable(true);
  EXPECT_EQ(client.kv().Get(request).value().header().member_id(), 1U);
  request.set_serializable(false);
  EXPECT_EQ(client.kv().Get(request).value().header().member_id(), 2U);
}

TEST_F(Logins, ErrorNamesTheMissingLeaderRatherThanADeadEndpoint) {
  cluster.LoseLeader(0);
  cluster.Kill(1);
  absl::Status status;
  const auto names_the_leader = [&](std::chrono::seconds timeout) {
    status = client.kv().Get({}, {.timeout = timeout}).status();
    return MessageOf(status) == "etcdserver: no leader";
  };
  EXPECT_TRUE(testing::WithShortTimeout(std::chrono::seconds(1), names_the_leader)) << status;
}

TEST_F(Logins, WatchResumesWithANewToken) {
  cluster.RequirePassword("secret");
  testing::ConnectAll(client.endpoints());
  const auto watcher = client.Watch({.key = "k", .start_revision = cluster.Put("k", "1")});
  EXPECT_EQ(watcher->Next(std::chrono::seconds(30)).value().events(0).kv().value(), "1");
  cluster.Kill(0);
  cluster.RequirePassword("secret");
  cluster.Put("k", "2");
  EXPECT_EQ(watcher->Next(std::chrono::seconds(30)).value().events(0).kv().value(), "2");
  EXPECT_EQ(cluster.logins(), 2);
}

TEST_F(Logins, KeepAliveRefreshesItsTokenAndEndsWhenDenied) {
  ASSERT_TRUE(Write().ok());
  cluster.RequirePassword("secret");
  cluster.FailWith(1, {grpc::StatusCode::PERMISSION_DENIED, "etcdserver: permission denied"});
  cluster.FailWith(0, {grpc::StatusCode::PERMISSION_DENIED, "etcdserver: permission denied"});
  std::promise<absl::Status> end;
  const auto keep = client.KeepLeaseAlive(
      {.lease = 1, .life = std::chrono::seconds(30)},
      {.answered = nullptr, .ended = [&](const absl::Status& status) { end.set_value(status); }});
  EXPECT_TRUE(absl::IsPermissionDenied(end.get_future().get()));
  EXPECT_EQ(cluster.logins(), 2);
}

TEST(AuthRejections, DoNotResolveEarlierAttempts) {
  const std::vector<Attempt> attempts = {
      {.status = {grpc::StatusCode::PERMISSION_DENIED, "etcdserver: permission denied"}},
      {.status = {grpc::StatusCode::UNAUTHENTICATED, "etcdserver: invalid auth token"}},
      {.status = {grpc::StatusCode::INVALID_ARGUMENT, "etcdserver: user name is empty"}},
      {.status = {grpc::StatusCode::INVALID_ARGUMENT, "wrong password"}, .login_failed = true},
      {.status = {grpc::StatusCode::DEADLINE_EXCEEDED, "timeout"}, .login_failed = true}};
  for (const Attempt& attempt : attempts) {
    EXPECT_EQ(OutcomeOf(attempt), Outcome::kNotApplied) << attempt.status.error_message();
    EXPECT_FALSE(IsRefusedForGood(attempt)) << attempt.status.error_message();
  }
  EXPECT_EQ(Judge(CallKind::kWrite, attempts.back()), Verdict::kTryElsewhere);
  // Part of this range was delivered, so it must not start over.
  EXPECT_FALSE(IsStaleToken(ErrorOf("the response stream broke: etcdserver: invalid auth token")));
}

}  // namespace
}  // namespace cairn::kv::client
