#include "kv/client/client.h"

#include <gtest/gtest.h>

#include "raft/base/status.h"
#include "tests/kv/client/fake_cluster.h"
#include "tests/kv/client/short_timeout.h"

namespace cairn::kv::client {
namespace {

using std::chrono::milliseconds;
using testing::FakeCluster;

pb::PutRequest PutOf(const std::string& key, const std::string& value) {
  pb::PutRequest request;
  request.set_key(key);
  request.set_value(value);
  return request;
}

pb::RangeRequest GetOf(const std::string& key) {
  pb::RangeRequest request;
  request.set_key(key);
  return request;
}

TEST(Client, PutsAndGets) {
  FakeCluster cluster(1);
  Client client(cluster.endpoints());
  ASSERT_TRUE(client.kv().Put(PutOf("k", "v")).ok());
  const auto response = client.kv().Get(GetOf("k"));
  ASSERT_TRUE(response.ok());
  EXPECT_EQ(response->kvs(0).value(), "v");
}

TEST(Client, FailsOverWhenANodeDies) {
  FakeCluster cluster(3);
  Client client(cluster.endpoints());
  ASSERT_TRUE(client.kv().Put(PutOf("k", "1")).ok());
  cluster.Kill(0);
  EXPECT_TRUE(client.kv().Get(GetOf("k")).ok());
  EXPECT_TRUE(client.kv().Put(PutOf("k", "2")).ok());
  cluster.Kill(1);
  EXPECT_TRUE(client.kv().Get(GetOf("k")).ok());
}

TEST(Client, FindsANodeThatCameBack) {
  FakeCluster cluster(1);
  Client client(cluster.endpoints());
  ASSERT_TRUE(client.kv().Put(PutOf("k", "1")).ok());
  cluster.Kill(0);
  const auto is_unavailable = [&](milliseconds timeout) {
    const CallOptions quick{.timeout = timeout, .dial_timeout = milliseconds(100)};
    return absl::IsUnavailable(client.kv().Get(GetOf("k"), quick).status());
  };
  EXPECT_TRUE(testing::WithShortTimeout(milliseconds(300), is_unavailable));
  cluster.Restart(0);
  EXPECT_TRUE(client.kv().Get(GetOf("k")).ok());
}

TEST(Client, RemembersWhichNodeWorks) {
  FakeCluster cluster(2);
  Client client(cluster.endpoints());
  cluster.FailWith(0, {grpc::StatusCode::UNAVAILABLE, "etcdserver: no leader"});
  ASSERT_TRUE(client.kv().Get(GetOf("k")).ok());
  const int asked = cluster.calls(0);
  for (int i = 0; i < 5; ++i) ASSERT_TRUE(client.kv().Get(GetOf("k")).ok());
  EXPECT_EQ(cluster.calls(0), asked);
}

TEST(Client, AReadLeavesAFrozenNode) {
  const auto run = [](milliseconds timeout) {
    FakeCluster cluster(2);
    Client client(cluster.endpoints());
    testing::ConnectAll(client.endpoints());
    cluster.Freeze(0);
    CallOptions options;
    options.timeout += timeout;
    options.attempt_timeout = timeout;
    EXPECT_TRUE(client.kv().Get(GetOf("k"), options).ok());
    cluster.Thaw(0);
    return cluster.calls(0) == 1;
  };
  EXPECT_TRUE(testing::WithShortTimeout(milliseconds(100), run));
}

TEST(Client, ASlowCallStaysAtAMemberThatResponds) {
  const auto run = [](milliseconds timeout) {
    FakeCluster cluster(2);
    Client client(cluster.endpoints());
    testing::ConnectAll(client.endpoints());
    cluster.DelayCalls(0);
    const std::jthread disk([&] {
      std::this_thread::sleep_for(4 * timeout);
      cluster.Thaw(0);
    });
    CallOptions options;
    options.timeout += 4 * timeout;
    options.attempt_timeout = timeout;
    EXPECT_TRUE(client.kv().Get(GetOf("k"), options).ok());
    return cluster.calls(0) == 1 && cluster.calls(1) == 0;
  };
  EXPECT_TRUE(testing::WithShortTimeout(milliseconds(100), run));
}

TEST(Client, AWriteToAFrozenNodeEndsWithItsDeadlineAndAnUnknownOutcome) {
  const auto run = [](milliseconds timeout) {
    FakeCluster cluster(2);
    Client client(cluster.endpoints());
    testing::ConnectAll(client.endpoints());
    cluster.Freeze(0);
    CallOptions options;
    options.timeout = timeout;
    const absl::Status status = client.kv().Put(PutOf("k", "v"), options).status();
    if (cluster.calls(0) == 0) return false;
    EXPECT_TRUE(absl::IsDeadlineExceeded(status));
    EXPECT_EQ(OutcomeOf(status), Outcome::kUnknown);
    EXPECT_EQ(EndpointOf(status), cluster.endpoints()[0].name);
    EXPECT_EQ(cluster.calls(1), 0);
    cluster.Thaw(0);
    return true;
  };
  EXPECT_TRUE(testing::WithShortTimeout(milliseconds(150), run));
}

// What a streamed range gave, piece by piece.
struct Pieces {
  std::vector<std::string> keys;
  std::int64_t count = 0;  // As the last one said.
  absl::Status Take(const pb::RangeResponse& piece) {
    for (const mvccpb::KeyValue& kv : piece.kvs()) keys.push_back(kv.key());
    count = piece.count();
    return absl::OkStatus();
  }
};

pb::RangeRequest AllKeys() {
  pb::RangeRequest request;
  request.set_key(std::string(1, '\0'));
  request.set_range_end(std::string(1, '\0'));
  return request;
}

TEST(Client, StreamsARangeFromAResponsiveMember) {
  FakeCluster cluster(2);
  cluster.PutMany({"a", "b", "c"}, "v");
  cluster.FailWith(0, {grpc::StatusCode::UNAVAILABLE, "etcdserver: no leader"});
  Client client(cluster.endpoints());
  Pieces pieces;
  const absl::Status status =
      client.kv().Stream(AllKeys(), {}, [&](const pb::RangeResponse& piece) { return pieces.Take(piece); });
  ASSERT_TRUE(status.ok()) << status;
  EXPECT_EQ(pieces.keys, (std::vector<std::string>{"a", "b", "c"}));
  EXPECT_EQ(pieces.count, 3);
}

TEST(Client, ABrokenRangeStreamIsNotRestarted) {
  FakeCluster cluster(2);
  cluster.PutMany({"a", "b", "c"}, "v");
  cluster.BreakRangesAfter(2);
  Client client(cluster.endpoints());
  testing::ConnectAll(client.endpoints());
  Pieces pieces;
  const absl::Status status =
      client.kv().Stream(AllKeys(), {}, [&](const pb::RangeResponse& piece) { return pieces.Take(piece); });
  EXPECT_TRUE(absl::IsAborted(status)) << status;
  EXPECT_EQ(MessageOf(status), "the response stream broke: broken on purpose");
  EXPECT_EQ(EndpointOf(status), cluster.endpoints()[0].name);
  EXPECT_EQ(pieces.keys, (std::vector<std::string>{"a", "b"}));
  EXPECT_EQ(cluster.calls(1), 0);
}

TEST(Client, ARangeStreamEndsWithItsCallbacksError) {
  FakeCluster cluster(2);
  cluster.PutMany({"a", "b", "c"}, "v");
  Client client(cluster.endpoints());
  testing::ConnectAll(client.endpoints());
  int pieces = 0;
  const absl::Status status = client.kv().Stream(AllKeys(), {}, [&](const pb::RangeResponse&) {
    ++pieces;
    return absl::ResourceExhaustedError("full");
  });
  EXPECT_EQ(status, absl::ResourceExhaustedError("full"));
  EXPECT_EQ(pieces, 1);
  EXPECT_EQ(cluster.calls(1), 0);
}

TEST(Client, AStreamedRangeDoesNotWaitForAFrozenNodeForEver) {
  FakeCluster cluster(1);
  Client client(cluster.endpoints());
  testing::ConnectAll(client.endpoints());
  cluster.Freeze(0);
  CallOptions options;
  options.timeout = milliseconds(100);
  const absl::Status status =
      client.kv().Stream(AllKeys(), options, [](const pb::RangeResponse&) { return absl::OkStatus(); });
  EXPECT_TRUE(absl::IsDeadlineExceeded(status)) << status;
  cluster.Thaw(0);
}

TEST(Client, AnErrorNamesTheEndpointAndWhatToTry) {
  FakeCluster cluster(1);
  cluster.Kill(0);
  const std::vector<Endpoint> nobody = cluster.endpoints();
  Client client(nobody);
  CallOptions options;
  options.dial_timeout = milliseconds(100);
  const absl::Status status = client.kv().Put(PutOf("k", "v"), options).status();
  EXPECT_TRUE(absl::IsUnavailable(status));
  EXPECT_EQ(OutcomeOf(status), Outcome::kNotApplied);
  EXPECT_EQ(EndpointOf(status), nobody[0].name);
  EXPECT_NE(AdviceOf(status).find("running"), std::string::npos);
}

}  // namespace
}  // namespace cairn::kv::client
