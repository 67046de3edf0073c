// That what holds for clients of gRPC holds for those of the JSON gateway.

#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "tests/eventually.h"
#include "tests/kv/api/api_test_base.h"

namespace cairn::kv::api {
namespace {

class GatewayLimits : public ApiTest {
 protected:
  static constexpr std::string_view kGetK = R"({"key":"aw=="})";

  void Send(RawClient& client, const std::string& path, std::string_view body) const {
    client.Send("POST " + path + " HTTP/1.1\r\nContent-Length: " + std::to_string(body.size()) + "\r\n\r\n" +
                std::string(body));
  }
  void AwaitMetric(const std::string& wanted) const {
    const auto shown = [&] { return HttpGet(port_, "/metrics").find("\n" + wanted) != std::string::npos; };
    ASSERT_TRUE(Eventually(shown)) << wanted;
  }
  [[nodiscard]] std::string BodyOfPost(const std::string& path, std::string_view body) const {
    return BodyOf(HttpPost(port_, path, std::string(body)));
  }
};

constexpr std::string_view kTooMany =
    R"({"error":"etcdserver: too many requests","code":2,"message":"etcdserver: too many requests"})";

TEST_F(GatewayLimits, ALargeResponseCountsAndIsConvertedAsItIsRead) {
  Start();
  store_.SetBigValue(16 << 20);
  {
    RawClient slow(port_);
    Send(slow, "/v3/kv/range", kGetK);
    AwaitMetric("cairn_response_bytes_in_flight 16");  // All of its JSON would be 22 MB.
    EXPECT_TRUE(Get("k").ok());
  }
  AwaitMetric("cairn_response_bytes_in_flight 0");
}

TEST_F(GatewayLimits, AnUnreadLargeResponseTimesOut) {
  options_.large_response_deadline = std::chrono::milliseconds(500);
  Start();
  store_.SetBigValue(16 << 20);
  RawClient slow(port_);
  Send(slow, "/v3/kv/range", kGetK);
  ASSERT_EQ(StatusOf(slow.ReadUntil("\r\n\r\n")), 200);
  AwaitMetric("cairn_response_bytes_in_flight 0");
  EXPECT_FALSE(slow.Discard(20 << 20)) << "the response was not cut short";
}

TEST_F(GatewayLimits, ALargeResponseIsSentToTheEndThoughItsClientReadsSlowly) {
  options_.large_response_deadline = std::chrono::seconds(1);
  Start();
  store_.SetBigValue(24 << 20);
  // 32 MiB in more than three times the deadline. What the kernel holds for both sides is less than half.
  const auto arrives_whole = [this] {
    RawClient slow(port_);
    Send(slow, "/v3/kv/range", kGetK);
    for (int mebibyte = 0; mebibyte < 32; ++mebibyte) {
      if (!slow.Discard(1 << 20)) return false;
      const auto next = std::chrono::steady_clock::now() + std::chrono::milliseconds(100);
      while (std::chrono::steady_clock::now() < next) HttpGet(port_, "/livez");
    }
    return true;
  };
  // A reader that is descheduled for a second times out. A deadline for the whole response fails every try.
  EXPECT_TRUE(Eventually(arrives_whole));
}

TEST_F(GatewayLimits, ALargeMessageOfAStreamIsOneLine) {
  Start();
  {
    RawClient client(port_);
    Send(client, "/v3/watch", R"({"create_request":{"key":"aw=="}})");
    client.ReadUntil("created");
    etcdserverpb::WatchResponse event;
    event.mutable_header()->set_revision(2);
    event.add_events()->mutable_kv()->set_value(std::string(6 << 20, 'v'));
    hub_.Emit(event);
    event.mutable_events(0)->mutable_kv()->set_value("last");
    hub_.Emit(event);
    const std::string text = client.ReadUntil("bGFzdA==");
    EXPECT_GT(text.size(), 8U << 20);
    EXPECT_NE(text.find(R"("events":[{"kv":{"value":"dnZ2)"), std::string::npos);
    EXPECT_LT(text.find("\"}}]}}\n"), text.find("bGFzdA=="));
  }
  hub_.AwaitStreams(0);
  AwaitMetric("cairn_response_bytes_in_flight 0");
}

// Sixteen of these have the budget of all bodies.
constexpr std::size_t kLargeBody = 4 << 20;
constexpr int kLargeBodies = 16;

class GatewayBodies : public GatewayLimits {
 protected:
  // Clients that announce a large body, and whom the server waits for.
  std::vector<std::unique_ptr<RawClient>> Announce(int clients) const {
    std::vector<std::unique_ptr<RawClient>> announced;
    for (int i = 0; i < clients; ++i) {
      RawClient& client = *announced.emplace_back(std::make_unique<RawClient>(port_));
      client.Send("POST /v3/kv/put HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: " +
                  std::to_string(kLargeBody) + "\r\n\r\n");
      EXPECT_NE(client.ReadUntil("100 Continue").find("100 Continue"), std::string::npos) << i;
    }
    return announced;
  }
};

TEST_F(GatewayBodies, UseNoBudgetBeforeTheyArrive) {
  Start();
  const auto silent = Announce(2 * kLargeBodies);
  EXPECT_NE(BodyOfPost("/v3/kv/range", kGetK), kTooMany);
}

TEST_F(GatewayBodies, BeyondTheBudgetAreReadOneAtATime) {
  Start();
  const std::string body = std::string(kLargeBody - kGetK.size(), ' ') + std::string(kGetK);
  std::vector<std::thread> senders;
  const auto clients = Announce(kLargeBodies + 8);
  for (const auto& client : clients) {
    senders.emplace_back([&body, &client] {
      client->Send(body);
      EXPECT_NE(client->ReadUntil("raft_term").find("raft_term"), std::string::npos);
    });
  }
  for (std::thread& sender : senders) sender.join();
}

TEST_F(GatewayLimits, RequestsThatWaitAreBounded) {
  options_.max_waiting_requests = 0;
  options_.max_requests_in_flight = 2;
  Start();
  group_.Hold();
  RawClient one(port_);
  RawClient two(port_);
  Send(one, "/v3/kv/put", kGetK);
  Send(two, "/v3/kv/put", kGetK);
  group_.AwaitHeld(2);
  EXPECT_EQ(BodyOfPost("/v3/kv/put", kGetK), kTooMany);
  group_.Release();
  one.ReadUntil("raft_term");
  EXPECT_NE(BodyOfPost("/v3/kv/put", kGetK), kTooMany);
}

TEST_F(GatewayLimits, StreamsAreBounded) {
  options_.max_streams = 1;
  Start();
  RawClient one(port_);
  Send(one, "/v3/watch", R"({"create_request":{"key":"aw=="}})");
  one.ReadUntil("created");
  EXPECT_EQ(BodyOfPost("/v3/watch", R"({"create_request":{"key":"aw=="}})"), kTooMany);
}

}  // namespace
}  // namespace cairn::kv::api
