// Streaming RPCs of the JSON gateway, through a socket, on the real state.

#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "tests/eventually.h"
#include "tests/kv/api/api_on_database.h"
#include "tests/kv/api/raw_client.h"

namespace cairn::kv::api {
namespace {

constexpr std::string_view kWatchFoo = R"({"create_request":{"key":"Zm9v"}})";

class GatewayStream : public ApiOnDatabase {
 protected:
  [[nodiscard]] std::uint16_t port() const { return server_->ports().at(0); }

  static void Send(RawClient& client, const std::string& path, std::string_view body,
                   const std::string& version = "1.1") {
    client.Send(
        fmt::format("POST {} HTTP/{}\r\nContent-Length: {}\r\n\r\n{}", path, version, body.size(), body));
  }
  static std::string Header(std::int64_t revision) {
    return fmt::format(
        R"("header":{{"cluster_id":"9","member_id":"1","revision":"{}","raft_term":"1","leader_id":"2"}})",
        revision);
  }
  // A line as a chunk of its own.
  static std::string Chunk(const std::string& line) {
    return fmt::format("{:x}\r\n{}\n\r\n", line.size() + 1, line);
  }
  static std::string Event(std::int64_t revision, std::int64_t version, const std::string& value_base64) {
    return fmt::format(
        R"({{"result":{{{},"events":[{{"kv":{{"key":"Zm9v","create_revision":"2","mod_revision":"{}",)"
        R"("version":"{}","value":"{}"}}}}]}}}})",
        Header(revision), revision, version, value_base64);
  }
};

TEST_F(GatewayStream, WatchSendsEachResponseAsALineAndAChunk) {
  RawClient client(port());
  Send(client, "/v3/watch", kWatchFoo);
  const std::string created = Chunk("{\"result\":{" + Header(1) + ",\"created\":true}}");
  std::string seen = client.ReadUntil(created);
  EXPECT_TRUE(seen.ends_with(created)) << seen;
  EXPECT_TRUE(seen.starts_with("HTTP/1.1 200 OK\r\nContent-Type: application/json\r\n")) << seen;
  EXPECT_NE(seen.find("Transfer-Encoding: chunked\r\n"), std::string::npos);
  EXPECT_NE(seen.find("Grpc-Metadata-Content-Type: application/grpc\r\n"), std::string::npos);
  ASSERT_TRUE(Put("foo", "bar").ok());
  const std::string first = Chunk(Event(2, 1, "YmFy"));
  EXPECT_NE(client.ReadUntil(first).find(first), std::string::npos) << client.ReadUntil(first);
  ASSERT_TRUE(Put("foo", "1").ok());
  const std::string second = Chunk(Event(3, 2, "MQ=="));
  EXPECT_NE(client.ReadUntil(second).find(second), std::string::npos) << client.ReadUntil(second);
  Delete("foo");
  const std::string deleted = R"("events":[{"type":"DELETE","kv":{"key":"Zm9v","mod_revision":"4"}}])";
  EXPECT_NE(client.ReadUntil(deleted).find(deleted), std::string::npos);
}

TEST_F(GatewayStream, WatchAcceptsManyRequestsAndPastRevisions) {
  ASSERT_TRUE(Put("foo", "bar").ok());
  ASSERT_TRUE(Put("a", "b").ok());
  RawClient client(port());
  Send(client, "/v3/watch",
       R"({"create_request":{"key":"Zm9v","start_revision":"2"}}
          {"createRequest":{"key":"YQ==","startRevision":2,"watch_id":"7"}} and nothing that can be understood)");
  std::string seen = client.ReadUntil(R"("key":"Zm9v")");
  seen = client.ReadUntil(R"("key":"YQ==")");
  EXPECT_NE(seen.find(R"("watch_id":"7","created":true)"), std::string::npos) << seen;
}

TEST_F(GatewayStream, WatchEndsOnDisconnect) {
  {
    RawClient client(port());
    Send(client, "/v3/watch", kWatchFoo);
    client.ReadUntil("created");
    EXPECT_EQ(hub_->counts().watchers, 1U);
  }
  EXPECT_TRUE(Eventually([&] { return hub_->counts().streams == 0; }));
}

TEST_F(GatewayStream, WatchEndsOnDisconnectBeforeItStarts) {
  for (int i = 0; i < 50; ++i) {
    RawClient client(port());
    Send(client, "/v3/watch", kWatchFoo);
  }
  // Those that are still to begin come before this one.
  RawClient last(port());
  Send(last, "/v3/watch", kWatchFoo);
  last.ReadUntil("created");
  EXPECT_TRUE(Eventually([&] { return hub_->counts().streams == 1; })) << hub_->counts().streams;
}

TEST_F(GatewayStream, ARejectedWatchReportsTheReasonInItsStream) {
  for (const std::string key : {"foo", "bar"}) ASSERT_TRUE(Put(key, "v").ok());
  Compact(3);
  RawClient client(port());
  Send(client, "/v3/watch", R"({"create_request":{"key":"Zm9v","start_revision":1}})");
  EXPECT_NE(client.ReadUntil("compact_revision").find(R"("canceled":true,"compact_revision":"3")"),
            std::string::npos);
}

TEST_F(GatewayStream, AMalformedFirstMessageIsRejected) {
  EXPECT_EQ(BodyOf(HttpPost(port(), "/v3/watch", "xx")),
            R"({"error":"expected a JSON object","code":2,"message":"expected a JSON object"})");
  EXPECT_EQ(StatusOf(HttpPost(port(), "/v3/lease/keepalive", "xx")), 500);
}

TEST_F(GatewayStream, AnHttp10ClientGetsLinesUntilClose) {
  GrantLease(5);
  RawClient client(port());
  Send(client, "/v3/lease/keepalive", R"({"ID":5})", "1.0");
  EXPECT_TRUE(client.AwaitClose());
  const std::string response = client.ReadUntil("never comes: read to the end");
  EXPECT_EQ(response.find("chunked"), std::string::npos);
  EXPECT_EQ(BodyOf(response), "{\"result\":{" + Header(1) + ",\"ID\":\"5\",\"TTL\":\"600\"}}\n");
}

TEST_F(GatewayStream, KeepAliveRespondsToEachRequestAndEnds) {
  GrantLease(77);
  EXPECT_EQ(BodyOf(HttpPost(port(), "/v3/lease/keepalive", R"({"ID":"77"}{"ID":5} {"ID":77})")),
            Chunk("{\"result\":{" + Header(1) + ",\"ID\":\"77\",\"TTL\":\"600\"}}") +
                Chunk("{\"result\":{" + Header(1) + ",\"ID\":\"5\"}}") +
                Chunk("{\"result\":{" + Header(1) + ",\"ID\":\"77\",\"TTL\":\"600\"}}") + "0\r\n\r\n");
  const std::string none = HttpPost(port(), "/v3/lease/keepalive", "");
  EXPECT_EQ(StatusOf(none), 200);
  EXPECT_EQ(BodyOf(none), "0\r\n\r\n");
}

TEST_F(GatewayStream, AConnectionServesAnotherRequestAfterAStream) {
  GrantLease(77);
  RawClient client(port());
  Send(client, "/v3/lease/keepalive", R"({"ID":"77"})");
  client.ReadUntil("0\r\n\r\n");
  Send(client, "/v3/kv/range", R"({"key":"Zm9v"})");
  EXPECT_TRUE(client.ReadUntil("leader_id\":\"2\"}}").ends_with("{" + Header(1) + "}") ||
              client.ReadUntil(Header(1) + "}").ends_with("{" + Header(1) + "}"));
}

TEST_F(GatewayStream, AnErrorBeforeTheFirstLineIsAPlainResponse) {
  group_->FailWith(raft::MakeRaftError(raft::RaftError::kTimeout, "no quorum"));
  const std::string response = HttpPost(port(), "/v3/lease/keepalive", R"({"ID":"77"})");
  EXPECT_EQ(StatusOf(response), 503);
  EXPECT_EQ(BodyOf(response),
            R"({"error":"etcdserver: no leader","code":14,"message":"etcdserver: no leader"})");
}

TEST_F(GatewayStream, ObserveReportsTheLeader) {
  GrantLease(5);
  RawClient client(port());
  Send(client, "/v3/election/observe", R"({"name":"bA=="})");
  const std::string response =
      HttpPost(port(), "/v3/election/campaign", R"({"name":"bA==","lease":5,"value":"bWU="})");
  EXPECT_NE(response.find(R"("leader":{"name":"bA==","key":"bC81","rev":"2","lease":"5"})"),
            std::string::npos)
      << response;
  EXPECT_NE(client.ReadUntil("bWU=").find(R"("kv":{"key":"bC81","create_revision":"2")"), std::string::npos);
}

TEST_F(GatewayStream, EndsWithAnErrorWhenTheServerStops) {
  RawClient client(port());
  Send(client, "/v3/watch", kWatchFoo);
  client.ReadUntil("created");
  server_->Drain(std::chrono::steady_clock::now() + std::chrono::seconds(10));
  const std::string error =
      Chunk(R"({"error":{"grpc_code":14,"http_code":503,"message":"etcdserver: server stopped",)"
            R"("http_status":"Service Unavailable","code":14}})");
  EXPECT_NE(client.ReadUntil("0\r\n\r\n").find(error + "0\r\n\r\n"), std::string::npos);
  server_->Shutdown();
  EXPECT_TRUE(client.AwaitClose());
}

// The hub holds what it has not taken, as for any slow client; what is on the way is one response.
TEST_F(GatewayStream, AStalledClientDoesNotBlockOthers) {
  constexpr int kPuts = 200;
  RawClient slow(port());
  Send(slow, "/v3/watch", kWatchFoo);
  RawClient quick(port());
  Send(quick, "/v3/watch", kWatchFoo);
  quick.ReadUntil("created");
  ASSERT_TRUE(Eventually([&] { return hub_->counts().watchers == 2; }));
  const std::string value(100'000, 'v');
  for (int i = 0; i < kPuts; ++i) {
    ASSERT_TRUE(Put("foo", value).ok());
    quick.ClearReceived();
    quick.ReadUntil(fmt::format(R"("mod_revision":"{}")", i + 2));
  }
  EXPECT_EQ(StatusOf(HttpGet(port(), "/livez")), 200);
  const std::string last = fmt::format(R"("mod_revision":"{}")", kPuts + 1);
  for (std::string seen; seen.find(last) == std::string::npos;) {
    const std::string more = slow.ReadUntil("\n");
    ASSERT_FALSE(more.empty());
    if (seen.size() > last.size()) seen.erase(0, seen.size() - last.size());  // A read may end inside `last`.
    seen += more;
    slow.ClearReceived();
  }
}

}  // namespace
}  // namespace cairn::kv::api
