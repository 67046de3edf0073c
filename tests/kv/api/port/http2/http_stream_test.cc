#include <gtest/gtest.h>

#include "tests/kv/api/port/http2/port_harness.h"

namespace cairn::kv::api {
namespace {

class HttpStreamTest : public ::testing::Test {
 protected:
  static HeaderList Post(const char* path, const HeaderList& more = {}) {
    HeaderList head = {
        {":method", "POST"}, {":scheme", "http"}, {":path", path}, {":authority", "localhost"}};
    head.insert(head.end(), more.begin(), more.end());
    return head;
  }
  std::string Fetch(const HeaderList& head, std::string_view body = "") {
    return harness_.Await(client_, client_.Request(head, body));
  }
  Http2Client::Stream& response() { return client_.streams.rbegin()->second; }
  void TearDown() override {
    EXPECT_TRUE(harness_.Serves(client_));
    EXPECT_EQ(harness_.port.memory_used, 0U);
  }

  PortHarness harness_;
  Http2Client& client_ = harness_.Connect();
};

TEST_F(HttpStreamTest, ServesGetAndHead) {
  EXPECT_EQ(Fetch({{":method", "GET"}, {":scheme", "http"}, {":path", "/he%61lth?a=b"}}), "HTTP 200");
  EXPECT_EQ(response().body, "/health");
  EXPECT_EQ(response().fields["cache-control"], "no-store");
  EXPECT_EQ(Fetch({{":method", "HEAD"}, {":scheme", "http"}, {":path", "/health"}}), "HTTP 200");
  EXPECT_EQ(response().body, "");
  EXPECT_EQ(response().fields["content-length"], "7");
}

TEST_F(HttpStreamTest, AnIdleConnectionIsClosedUnlessItHasCarriedGrpc) {
  Http2Client& prober = harness_.Connect();
  EXPECT_EQ(harness_.Await(prober, prober.Request(Post("/"), "")), "HTTP 200");
  EXPECT_EQ(Fetch(Post("/")), "HTTP 200");
  ASSERT_TRUE(harness_.Serves(client_));
  harness_.Tick(std::chrono::minutes(5));
  EXPECT_TRUE(prober.goaways.empty());
  harness_.Tick(std::chrono::minutes(11));
  EXPECT_EQ(prober.goaways.size(), 1U);
  EXPECT_TRUE(client_.goaways.empty());
}

TEST_F(HttpStreamTest, ReadsBodiesWithAndWithoutALength) {
  for (const std::size_t size : {std::size_t{0}, std::size_t{4096}, FakeHttp::kMaxBodyBytes}) {
    for (const HeaderList& head : {Post("/"), Post("/", {{"content-length", std::to_string(size)}})}) {
      EXPECT_EQ(Fetch(head, RandomPayload(size)), "HTTP 200");
      EXPECT_TRUE(response().body == "/" + RandomPayload(size));
    }
  }
}

TEST_F(HttpStreamTest, HandlerGetsNoPartOfABodyThatIsTooLarge) {
  EXPECT_EQ(Fetch(Post("/"), RandomPayload(2 * FakeHttp::kMaxBodyBytes)), "HTTP 413");
  EXPECT_TRUE(response().body == "/");
  EXPECT_EQ(harness_.Await(client_, client_.Open(Post("/", {{"content-length", "800001"}}))), "HTTP 413");
}

TEST_F(HttpStreamTest, WrongContentLengthIsNeverServed) {
  for (const char* length : {"0", "3", "5"})
    EXPECT_EQ(Fetch(Post("/", {{"content-length", length}}), "body"), "reset 1") << length;
  for (const char* length : {"-4", "four"})
    EXPECT_EQ(Fetch(Post("/", {{"content-length", length}}), "body"), "HTTP 400") << length;
  EXPECT_EQ(harness_.http->served, 0);
}

TEST_F(HttpStreamTest, BodyEndedByResetDisconnectOrTimeoutIsNeverServed) {
  Http2Client& leaving = harness_.Connect();
  for (Http2Client* client : {&client_, &client_, &leaving}) client->Send(client->Open(Post("/")), "{}");
  harness_.Run();
  client_.Cancel(1);
  leaving.socket.client.reset();
  harness_.Tick(std::chrono::minutes(1));
  EXPECT_EQ(client_.Outcome(3), "reset 8");
  EXPECT_EQ(harness_.http->served, 0);
}

TEST_F(HttpStreamTest, RejectsBadHeads) {
  for (const int missing : {0, 1, 2}) {
    HeaderList head = Post("/");
    head.erase(head.begin() + missing);
    EXPECT_EQ(Fetch(head), "reset 1") << missing;
  }
  for (const char* name : {":path", "connection", "te", "transfer-encoding"})
    EXPECT_EQ(Fetch(Post("/", {{name, "/"}})), "reset 1") << name;
  EXPECT_EQ(Fetch(Post("/", {{"cookie", std::string(40'000, 'c')}})), "HTTP 431");
  EXPECT_EQ(harness_.http->served, 0);
}

TEST_F(HttpStreamTest, ListenerWithoutHttpServesOnlyGrpc) {
  Http2Client& client = harness_.Connect({.serves_http = false});
  EXPECT_EQ(harness_.Await(client, client.Request(Post("/"), "{}")), "HTTP 404");
  EXPECT_TRUE(harness_.Serves(client));
}

TEST_F(HttpStreamTest, SendsContinue) {
  const int id = client_.Open(Post("/", {{"expect", "100-continue"}}));
  harness_.Run();
  EXPECT_EQ(response().fields[":status"], "100");
  client_.Send(id, "body");
  client_.End(id);
  EXPECT_EQ(harness_.Await(client_, id), "HTTP 200");
  EXPECT_EQ(response().body, "/body");
}

TEST_F(HttpStreamTest, StreamsAResponse) {
  for (const std::size_t size : {0, 10, 150'000}) {
    EXPECT_EQ(Fetch(Post("/stream"), RandomPayload(size)), "HTTP 200");
    EXPECT_TRUE(response().body == RandomPayload(size) + "end");
  }
  EXPECT_EQ(harness_.http->disconnects, 0);
}

TEST_F(HttpStreamTest, OnlyARequestTakenOverHasNoTimeout) {
  const int never = client_.Request(Post("/never"), "");
  const int watch = client_.Request(Post("/watch"), "");
  Http2Client& stalled = harness_.Connect({.window = 0});
  const int unread = stalled.Request(Post("/"), "");
  harness_.Tick(std::chrono::hours(1));
  EXPECT_EQ(client_.Outcome(never), "reset 8");
  EXPECT_EQ(stalled.Outcome(unread), "reset 8");
  EXPECT_EQ(client_.Outcome(watch), "open");
  client_.Cancel(watch);
  harness_.Run();
  EXPECT_EQ(harness_.http->disconnects, 1);
}

}  // namespace
}  // namespace cairn::kv::api
