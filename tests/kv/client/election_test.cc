#include "kv/client/election.h"

#include <absl/synchronization/mutex.h>
#include <gtest/gtest.h>

#include <thread>

#include "kv/client/election_view.h"
#include "tests/eventually.h"
#include "tests/kv/client/queue_fixture.h"

namespace cairn::kv::client {
namespace {

using std::chrono::milliseconds;
using Keys = std::vector<std::string>;

struct ElectionTest : testing::QueueFixture {};

// Observes on a thread of its own and remembers what it was told.
class Observer {
 public:
  Observer(Client& client, const std::string& name)
      : view_(client, name), thread_([this] {
          end_ = view_.Observe(
              [this](const pb::RangeResponse& leader) {
                const absl::MutexLock lock(&mu_);
                received_.push_back(leader.kvs(0).value());
                return absl::OkStatus();
              },
              {.cancel = cancel_.get_token()});
        }) {}

  // Everything so far, once the last of it is `last`.
  std::vector<std::string> ReceivedUntil(const std::string& last) {
    const absl::MutexLock lock(&mu_);
    const auto there = [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
      return !received_.empty() && received_.back() == last;
    };
    EXPECT_TRUE(mu_.AwaitWithTimeout(absl::Condition(&there), absl::Seconds(20))) << received_.size();
    return received_;
  }

  absl::Status Stop() {
    cancel_.request_stop();
    thread_.join();
    return end_;
  }

 private:
  ElectionView view_;
  std::stop_source cancel_;
  absl::Mutex mu_;
  std::vector<std::string> received_ ABSL_GUARDED_BY(mu_);
  absl::Status end_;
  std::thread thread_;
};

TEST_F(ElectionTest, TheFirstCandidateWins) {
  const auto session = Open();
  Election election(*session, "e");
  const ElectionView view(client, "e");
  EXPECT_TRUE(absl::IsNotFound(view.Leader().status()));
  ASSERT_TRUE(election.Campaign("me").ok());
  const auto leader = view.Leader();
  ASSERT_TRUE(leader.ok());
  EXPECT_EQ(leader->kvs(0).key(), KeyOf("e", *session));
  EXPECT_EQ(leader->kvs(0).value(), "me");
  EXPECT_EQ(leader->kvs(0).create_revision(), election.token());
  EXPECT_TRUE(Holds(election.StillLeads()));
}

TEST_F(ElectionTest, GoesToTheNextWhenTheLeaderResigns) {
  const auto first_session = Open();
  const auto second_session = Open();
  Election first(*first_session, "e");
  Election second(*second_session, "e");
  ASSERT_TRUE(first.Campaign("first").ok());
  const std::int64_t token = first.token();
  absl::Status won = absl::UnknownError("");
  std::thread waiter([&] { won = second.Campaign("second"); });
  ASSERT_TRUE(cluster.WaitForWatches(1));
  EXPECT_EQ(ElectionView(client, "e").Leader()->kvs(0).value(), "first");
  EXPECT_TRUE(first.Resign().ok());
  waiter.join();
  ASSERT_TRUE(won.ok()) << MessageOf(won);
  EXPECT_EQ(ElectionView(client, "e").Leader()->kvs(0).value(), "second");
  EXPECT_GT(second.token(), token);
}

TEST_F(ElectionTest, AWaitThatIsCancelledLeavesNoCandidate) {
  const auto session = Open();
  cluster.Put("e/1", "other");
  Election election(*session, "e");
  EXPECT_TRUE(absl::IsDeadlineExceeded(election.Campaign("me", {.timeout = milliseconds(500)})));
  EXPECT_TRUE(Eventually([&] { return cluster.KeysFrom("e/") == Keys{"e/1"}; }));
  EXPECT_TRUE(absl::IsFailedPrecondition(election.Proclaim("x")));
}

TEST_F(ElectionTest, AJoinWithAnUnknownOutcomeLeavesNoCandidate) {
  const auto session = Open();
  Election election(*session, "e");
  FailWithLostResponses([&] { return election.Campaign("me", {.call = kShortCall}); });
  EXPECT_TRUE(Eventually([&] { return cluster.KeysFrom("e/").empty(); }));
}

TEST_F(ElectionTest, IsNotWonByAResponseThatArrivesAfterTheSessionIsLost) {
  const auto session = Open(std::chrono::seconds(1));
  Election election(*session, "e");
  const absl::Status status = RespondAfterTheLossOf(
      *session, [&](const WaitOptions& options) { return election.Campaign("me", options); });
  EXPECT_EQ(status, session->status());
}

TEST_F(ElectionTest, OnlyTheLeaderProclaims) {
  const auto session = Open();
  Election election(*session, "e");
  EXPECT_TRUE(absl::IsFailedPrecondition(election.Proclaim("too early")));
  ASSERT_TRUE(election.Campaign("one").ok());
  ASSERT_TRUE(election.Proclaim("two").ok());
  EXPECT_EQ(ElectionView(client, "e").Leader()->kvs(0).value(), "two");
  // It was voted out and does not know.
  cluster.Delete(election.key());
  const absl::Status rejected = election.Proclaim("three");
  EXPECT_TRUE(absl::IsFailedPrecondition(rejected));
  EXPECT_EQ(MessageOf(rejected), "election: not leader");
  EXPECT_EQ(cluster.KeysFrom("e/"), Keys{});
}

TEST_F(ElectionTest, ALearnersRejectionDoesNotEndTheLeadership) {
  const auto session = Open();
  Election election(*session, "e");
  ASSERT_TRUE(election.Campaign("one").ok());
  cluster.FailWith(0, {grpc::StatusCode::FAILED_PRECONDITION, "etcdserver: rpc not supported for learner"});
  EXPECT_FALSE(election.Proclaim("two", {.timeout = milliseconds(200)}).ok());
  cluster.FailWith(0, grpc::Status::OK);
  EXPECT_TRUE(election.Proclaim("three").ok());
}

TEST_F(ElectionTest, CampaigningAgainPublishesTheNewValue) {
  const auto session = Open();
  Election election(*session, "e");
  ASSERT_TRUE(election.Campaign("one").ok());
  const std::int64_t token = election.token();
  ASSERT_TRUE(election.Campaign("two").ok());
  EXPECT_EQ(election.token(), token);
  EXPECT_EQ(ElectionView(client, "e").Leader()->kvs(0).value(), "two");
}

TEST_F(ElectionTest, IsObservedFromBeforeTheFirstLeaderOn) {
  const auto session = Open();
  Election election(*session, "e");
  Observer observer(client, "e");
  ASSERT_TRUE(cluster.WaitForWatches(1));
  ASSERT_TRUE(election.Campaign("a").ok());
  EXPECT_EQ(observer.ReceivedUntil("a"), Keys{"a"});
  ASSERT_TRUE(election.Proclaim("b").ok());
  EXPECT_EQ(observer.ReceivedUntil("b"), (Keys{"a", "b"}));
  // A second candidate campaigns while the first still leads: observers see no change yet.
  cluster.Put("e/1", "c");
  ASSERT_TRUE(election.Resign().ok());
  EXPECT_EQ(observer.ReceivedUntil("c"), (Keys{"a", "b", "c"}));
  EXPECT_TRUE(absl::IsCancelled(observer.Stop()));
}

TEST_F(ElectionTest, TheLeaderAndAnObserverLearnThatItsKeyIsGone) {
  const auto session = Open();
  Election election(*session, "e");
  ASSERT_TRUE(election.Campaign("a").ok());
  const std::stop_token lost = election.lost();
  const absl::Status end = ElectionView(client, "e")
                               .Observe(
                                   [&](const pb::RangeResponse& leader) {
                                     cluster.Delete(leader.kvs(0).key());
                                     return absl::OkStatus();
                                   },
                                   [](const pb::ResponseHeader&) { return absl::AbortedError("vacant"); },
                                   {.timeout = std::chrono::seconds(20)});
  EXPECT_EQ(MessageOf(end), "vacant");
  EXPECT_TRUE(Eventually([&] { return lost.stop_requested(); }));
}

TEST_F(ElectionTest, ObserveEndsWithItsCallbacksError) {
  cluster.Put("e/1", "a");
  const absl::Status end = ElectionView(client, "e").Observe([](const pb::RangeResponse&) {
    return absl::AbortedError("enough");
  });
  EXPECT_EQ(MessageOf(end), "enough");
}

}  // namespace
}  // namespace cairn::kv::client
