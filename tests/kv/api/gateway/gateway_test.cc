// The JSON gateway, through a socket, on the real state.

#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <thread>
#include <vector>

#include "raft/json/json.h"
#include "tests/eventually.h"
#include "tests/kv/api/api_on_database.h"
#include "tests/kv/api/raw_client.h"

namespace cairn::kv::api {
namespace {

// The header of every response here, except for the revision.
std::string Header(int revision) {
  return fmt::format(
      R"("header":{{"cluster_id":"9","member_id":"1","revision":"{}","raft_term":"1","leader_id":"2"}})",
      revision);
}

class GatewayTest : public ApiOnDatabase {
 protected:
  [[nodiscard]] std::uint16_t port() const { return server_->ports().at(0); }

  // The response's status and body: "200 {...}".
  [[nodiscard]] std::string Post(const std::string& path, const std::string& body,
                                 const std::string& headers = "") const {
    const std::string response = HttpPost(port(), path, body, headers);
    return fmt::format("{} {}", StatusOf(response), BodyOf(response));
  }

  static std::string Error(int status, int code, const std::string& message) {
    return fmt::format(R"({} {{"error":"{}","code":{},"message":"{}"}})", status, message, code, message);
  }
};

TEST_F(GatewayTest, PutsRangesAndDeletes) {
  const std::string put = HttpPost(port(), "/v3/kv/put", R"({"key":"Zm9v","value":"YmFy"})");
  EXPECT_EQ(StatusOf(put), 200);
  EXPECT_EQ(BodyOf(put), "{" + Header(2) + "}");
  EXPECT_NE(put.find("Content-Type: application/json\r\n"), std::string::npos);
  EXPECT_NE(put.find("Grpc-Metadata-Content-Type: application/grpc\r\n"), std::string::npos);
  EXPECT_EQ(put.find("Access-Control-Allow-Origin"), std::string::npos);
  EXPECT_EQ(
      Post("/v3/kv/put", R"({"key":"Zm9v","value":"YmFy","prev_kv":true})"),
      "200 {" + Header(3) +
          R"(,"prev_kv":{"key":"Zm9v","create_revision":"2","mod_revision":"2","version":"1","value":"YmFy"}})");
  EXPECT_EQ(Post("/v3/kv/range", R"({"key":"Zm9v"})"),
            "200 {" + Header(3) +
                R"(,"kvs":[{"key":"Zm9v","create_revision":"2","mod_revision":"3","version":"2",)"
                R"("value":"YmFy"}],"count":"1"})");
  EXPECT_EQ(Post("/v3/kv/deleterange", R"({"key":"Zm9v"})"), "200 {" + Header(4) + R"(,"deleted":"1"})");
  EXPECT_EQ(Post("/v3/kv/range", R"({"key":"Zm9v"})"), "200 {" + Header(4) + "}");
}

TEST_F(GatewayTest, UnderstandsEverySpellingOfARequest) {
  ASSERT_TRUE(Put("a", "1").ok());
  ASSERT_TRUE(Put("b", "2").ok());
  const std::string both = Post("/v3/kv/range", R"({"key":"YQ==","range_end":"Yw==","keys_only":true})");
  EXPECT_NE(both.find(R"("count":"2")"), std::string::npos) << both;
  for (const std::string body : {
           R"({"key":"YQ==","rangeEnd":"Yw==","keysOnly":true})",
           R"( {"key":"YQ==","range_end":"Yw==","keys_only":true,"nobody":{"knows":["this"]}} )",
           R"({"key":"YQ==","range_end":"Yw==","keys_only":true,"sort_order":1,"sort_target":"KEY"})",
           R"({"key":"YQ==","range_end":"Yw==","keys_only":true,"limit":2,"revision":"3"})",
           R"({"key":"YQ==","range_end":"Yw==","keys_only":true,"limit":"2"} and what follows)",
       }) {
    EXPECT_EQ(Post("/v3/kv/range", body), both) << body;
  }
}

TEST_F(GatewayTest, SurvivesADeeplyNestedRequest) {
  const auto nested = [](int depth) {
    std::string body;
    for (int i = 0; i < depth; ++i) body += R"({"success":[{"request_txn":)";
    body += "{}";
    for (int i = 0; i < depth; ++i) body += "}]}";
    return body;
  };
  EXPECT_EQ(Post("/v3/kv/txn", nested(3)).substr(0, 4), "200 ");
  EXPECT_EQ(Post("/v3/kv/txn", nested(60'000)).substr(0, 4), "400 ");
  const std::string brackets = std::string(500'000, '[') + std::string(500'000, ']');
  EXPECT_EQ(Post("/v3/kv/range", R"({"key":)" + brackets + "}").substr(0, 4), "400 ");
  EXPECT_EQ(Post("/v3/kv/range", R"({"key":"Zm9v","x":)" + brackets + "}").substr(0, 4), "400 ");
  const std::string at_the_limit = std::string(127, '[') + std::string(127, ']');
  EXPECT_EQ(Post("/v3/kv/range", R"({"key":"Zm9v","x":)" + at_the_limit + "}").substr(0, 4), "200 ");
}

TEST_F(GatewayTest, RunsTransactions) {
  ASSERT_TRUE(Put("foo", "bar").ok());
  EXPECT_EQ(
      Post("/v3/kv/txn",
           R"({"compare":[{"key":"Zm9v","target":"VALUE","result":"EQUAL","value":"YmFy"}],)"
           R"("success":[{"requestRange":{"key":"Zm9v"}},{"request_put":{"key":"Zm9v","value":"MQ=="}}]})"),
      "200 {" + Header(3) +
          R"(,"succeeded":true,"responses":[{"response_range":{"header":{"revision":"2"},"kvs":[{)"
          R"("key":"Zm9v","create_revision":"2","mod_revision":"2","version":"1","value":"YmFy"}],)"
          R"("count":"1"}},{"response_put":{"header":{"revision":"3"}}}]})");
}

TEST_F(GatewayTest, CompactsAndRejectsWhatIsCompacted) {
  ASSERT_TRUE(Put("a", "1").ok());
  ASSERT_TRUE(Put("a", "2").ok());
  EXPECT_EQ(Post("/v3/kv/compaction", R"({"revision":3,"physical":true})").substr(0, 4), "200 ");
  EXPECT_EQ(Post("/v3/kv/range", R"({"key":"YQ==","revision":2})"),
            Error(400, 11, "etcdserver: mvcc: required revision has been compacted"));
}

TEST_F(GatewayTest, ServesLeasesUnderBothPaths) {
  EXPECT_EQ(Post("/v3/lease/grant", R"({"TTL":"60","ID":"77"})"),
            "200 {" + Header(1) + R"(,"ID":"77","TTL":"60"})");
  ASSERT_TRUE(Put("k", "v", nullptr, 77).ok());
  for (const std::string path : {"/v3/lease/timetolive", "/v3/kv/lease/timetolive"}) {
    const std::string response = Post(path, R"({"ID":77,"keys":true})");
    EXPECT_NE(response.find(R"("ID":"77","TTL":")"), std::string::npos) << response;
    EXPECT_NE(response.find(R"("grantedTTL":"60","keys":["aw=="]})"), std::string::npos) << response;
  }
  for (const std::string path : {"/v3/lease/leases", "/v3/kv/lease/leases"}) {
    EXPECT_NE(Post(path, "{}").find(R"("leases":[{"ID":"77"}])"), std::string::npos);
  }
  EXPECT_EQ(Post("/v3/kv/lease/revoke", R"({"ID":"77"})"), "200 {" + Header(3) + "}");
  EXPECT_EQ(Post("/v3/lease/revoke", R"({"ID":"77"})"),
            Error(404, 5, "etcdserver: requested lease not found"));
}

TEST_F(GatewayTest, ServesMemberListAndStatus) {
  const std::string list = Post("/v3/cluster/member/list", "");
  EXPECT_NE(list.find(R"("members":[{"ID":"1")"), std::string::npos) << list;
  const std::string status = Post("/v3/maintenance/status", "{}");
  EXPECT_NE(status.find(R"("version":"3.7.0")"), std::string::npos) << status;
  EXPECT_NE(status.find(R"("raftTerm":")"), std::string::npos) << status;
  ASSERT_TRUE(Put("k", "v").ok());
  const std::string hash = Post("/v3/maintenance/hash", "{}");  // 32 bits: a number.
  EXPECT_TRUE(ParseJson(hash.substr(4)).at("hash").is_number()) << hash;
}

TEST_F(GatewayTest, LocksAndUnlocks) {
  GrantLease(5);
  const std::string locked = Post("/v3/lock/lock", R"({"name":"bA==","lease":"5"})");
  EXPECT_EQ(locked, "200 {" + Header(2) + R"(,"key":"bC81"})");
  EXPECT_EQ(Post("/v3/lock/unlock", R"({"key":"bC81"})"), "200 {" + Header(3) + "}");
  EXPECT_EQ(Post("/v3/lock/lock", R"({"name":"bA==","lease":99})"),
            Error(500, 2, "etcdserver: requested lease not found"));
}

TEST_F(GatewayTest, HasTheOldPrefixes) {
  for (const std::string prefix : {"/v3beta", "/v3alpha"}) {
    EXPECT_EQ(Post(prefix + "/kv/range", R"({"key":"Zm9v"})"), "200 {" + Header(1) + "}") << prefix;
  }
}

TEST_F(GatewayTest, RejectsMalformedRequests) {
  EXPECT_EQ(Post("/v3/kv/put", R"({"key":"Zm9v")"), Error(400, 3, "unexpected EOF"));
  for (const std::string body : {R"({"key":"@@@"})", R"([])", R"("x")", R"({"key":"Zm9v","lease":"abc"})",
                                 R"({"key" "Zm9v"})", R"({"key":{}})"}) {
    EXPECT_EQ(Post("/v3/kv/put", body).substr(0, 13), "400 {\"error\":") << body;
  }
  // Taken for the default, it would compare with something else.
  for (const std::string body :
       {R"({"key":"Zm9v","sort_order":"NOPE"})", R"({"key":"Zm9v","x":1,"sort_order":"NOPE"})"}) {
    EXPECT_EQ(Post("/v3/kv/range", body).substr(0, 4), "400 ") << body;
  }
  const std::string no_key = Error(400, 3, "etcdserver: key is not provided");
  for (const std::string body : {R"({"value":"YmFy"})", "{}", "null", ""}) {
    EXPECT_EQ(Post("/v3/kv/put", body), no_key) << body;
  }
}

TEST_F(GatewayTest, RejectsOtherPathsAndMethods) {
  for (const std::string path : {"/v3/kv/nothing", "/v3/kv/put/", "/v3/", "/v3/kv", "/v3/health/check"}) {
    EXPECT_EQ(Post(path, "{}"), "404 Not Found\n") << path;
  }
  EXPECT_EQ(Post("/v4/kv/put", "{}"), "404 404 page not found\n");
  EXPECT_EQ(StatusOf(HttpGet(port(), "/v3/kv/put")), 405);
  EXPECT_EQ(StatusOf(HttpGet(port(), "/v3/kv/put", "PUT")), 405);
  EXPECT_EQ(StatusOf(HttpGet(port(), "/v3/kv/put", "OPTIONS")), 200);
}

TEST_F(GatewayTest, RejectsWhatIsTooLarge) {
  const auto put = [](std::size_t bytes) {
    return R"({"key":"Zm9v","value":")" + std::string(bytes / 3 * 4, 'A') + "\"}";
  };
  EXPECT_EQ(Post("/v3/kv/put", put(1'700'000)), Error(400, 3, "etcdserver: request is too large"));
  EXPECT_EQ(Post("/v3/kv/put", put(2'200'000)).substr(0, 4), "429 ");
  const std::string huge = Post("/v3/kv/put", put(30'000'000));
  EXPECT_EQ(huge.substr(0, 4), "429 ");
  EXPECT_NE(huge.find("grpc: received message larger than max ("), std::string::npos) << huge;
  EXPECT_EQ(Post("/v3/kv/put", put(1'000'000)), "200 {" + Header(2) + "}");
}

TEST_F(GatewayTest, ReadsABodyAfter100Continue) {
  RawClient client(port());
  client.Send("POST /v3/kv/range HTTP/1.1\r\nContent-Length: 14\r\nExpect: 100-continue\r\n\r\n");
  client.ReadUntil("HTTP/1.1 100 Continue\r\n\r\n");
  client.Send(R"({"key":"Zm9v"})");
  EXPECT_NE(client.ReadUntil("raft_term").find("HTTP/1.1 200 OK"), std::string::npos);
}

TEST_F(GatewayTest, ReadsABodyInChunks) {
  RawClient client(port());
  const std::string head = "POST /v3/kv/range HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n";
  client.Send(head + "5\r\n{\"key\r\n");
  client.Send("9\r\n\":\"Zm9v\"}\r\n0\r\n\r\nGET /version HTTP/1.1\r\n\r\n");
  EXPECT_NE(client.ReadUntil("storage").find("{" + Header(1) + "}"), std::string::npos);
  client.ClearReceived();
  client.Send(head + "fffffff\r\n");
  EXPECT_TRUE(client.ReadUntil("message larger").starts_with("HTTP/1.1 429 "));
  RawClient bad(port());
  bad.Send(head + "nonsense\r\n");
  EXPECT_TRUE(bad.ReadUntil("\r\n\r\n").starts_with("HTTP/1.1 400 "));
  RawClient elsewhere(port());
  elsewhere.Send("GET /version HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n");
  EXPECT_TRUE(elsewhere.ReadUntil("\r\n\r\n").starts_with("HTTP/1.1 411 "));
}

TEST_F(GatewayTest, OneConnectionServesManyRequests) {
  RawClient client(port());
  const std::string put = "POST /v3/kv/put HTTP/1.1\r\nContent-Length: 14\r\n\r\n{\"key\":\"Zm9v\"}";
  client.Send(put + put + "GET /version HTTP/1.1\r\n\r\n" + put);
  const std::string responses = client.ReadUntil("\"revision\":\"4\"");
  EXPECT_LT(responses.find("\"revision\":\"3\""), responses.find("etcdserver"));
  EXPECT_LT(responses.find("etcdserver"), responses.find("\"revision\":\"4\""));
}

TEST_F(GatewayTest, LargeResponsesArriveWhole) {
  const std::string value(300'000, 'v');
  for (const std::string key : {"a", "b", "c"}) ASSERT_TRUE(Put(key, value).ok());
  const std::string response = HttpPost(port(), "/v3/kv/range", R"({"key":"YQ==","range_end":"ZA=="})");
  const auto json = ParseJson(BodyOf(response));
  ASSERT_EQ(json.at("kvs").size(), 3U);
  EXPECT_EQ(json.at("kvs").at(2).at("value").get<std::string>().size(), value.size() / 3 * 4);
}

TEST_F(GatewayTest, HonoursRequireLeader) {
  group_->SetLeader(std::nullopt);
  EXPECT_TRUE(Eventually([&] {
    return Post("/v3/kv/range", R"({"key":"Zm9v","serializable":true})",
                "Grpc-Metadata-HasLeader: true\r\n") == Error(503, 14, "etcdserver: no leader");
  }));
  EXPECT_EQ(Post("/v3/kv/range", R"({"key":"Zm9v","serializable":true})"), "200 {" + Header(1) + "}");
}

TEST_F(GatewayTest, RaftErrorsKeepTheirTexts) {
  group_->FailWith(raft::MakeRaftError(raft::RaftError::kTimeout, "no quorum"));
  EXPECT_EQ(Post("/v3/kv/put", R"({"key":"Zm9v"})"), Error(503, 14, "etcdserver: request timed out"));
}

TEST_F(GatewayTest, CountsInTheRpcMetrics) {
  EXPECT_EQ(Post("/v3/kv/put", R"({"key":"Zm9v"})").substr(0, 4), "200 ");
  const std::string metrics = HttpGet(port(), "/metrics");
  EXPECT_NE(metrics.find("grpc_server_handled_total{grpc_type=\"unary\",grpc_service=\"etcdserverpb.KV\","
                         "grpc_method=\"Put\",grpc_code=\"OK\"} 1\n"),
            std::string::npos);
}

TEST_F(GatewayTest, ProbesAreServedWhileManyRequestsWait) {
  group_->Hold();
  std::vector<std::unique_ptr<RawClient>> waiting;
  for (int i = 0; i < 300; ++i) {
    waiting.push_back(std::make_unique<RawClient>(port()));
    waiting.back()->Send("POST /v3/kv/put HTTP/1.1\r\nContent-Length: 14\r\n\r\n{\"key\":\"Zm9v\"}");
  }
  group_->AwaitHeld(300);
  EXPECT_EQ(StatusOf(HttpGet(port(), "/livez")), 200);
  EXPECT_EQ(StatusOf(HttpGet(port(), "/metrics")), 200);
  group_->Release();
  for (const auto& client : waiting) {
    EXPECT_NE(client->ReadUntil("raft_term").find("HTTP/1.1 200 OK"), std::string::npos);
  }
}

TEST_F(GatewayTest, ADisconnectedClientLeavesTheLockQueue) {
  GrantLease(5);
  GrantLease(6);
  ASSERT_EQ(Post("/v3/lock/lock", R"({"name":"bA==","lease":5})").substr(0, 4), "200 ");
  {
    RawClient client(port());
    client.Send("POST /v3/lock/lock HTTP/1.1\r\nContent-Length: 25\r\n\r\n{\"name\":\"bA==\",\"lease\":6}");
    ASSERT_TRUE(AwaitWaiters(1));
  }
  EXPECT_TRUE(AwaitWaiters(0));
  EXPECT_TRUE(Eventually([&] { return KeysBelow("l") == std::vector<std::string>{"l/5"}; }));
}

TEST_F(GatewayTest, ADrainingMemberServesARequestAndClosesItsConnection) {
  RawClient idle(port());
  RawClient late(port());
  for (RawClient* client : {&idle, &late}) {
    client->Send("GET /version HTTP/1.1\r\n\r\n");
    client->ReadUntil("storage");
  }
  late.Send("POST ");
  group_->Hold();
  RawClient waiting(port());
  waiting.Send("POST /v3/kv/put HTTP/1.1\r\nContent-Length: 14\r\n\r\n{\"key\":\"Zm9v\"}");
  group_->AwaitHeld(1);
  std::thread drain([&] { server_->Drain(std::chrono::steady_clock::now() + std::chrono::seconds(20)); });
  EXPECT_TRUE(idle.AwaitClose());
  late.ClearReceived();
  late.Send("/v3/kv/put HTTP/1.1\r\nContent-Length: 14\r\n\r\n{\"key\":\"Zm9v\"}");
  group_->AwaitHeld(2);
  group_->Release();
  EXPECT_TRUE(late.ReadUntil("raft_term").starts_with("HTTP/1.1 200 OK"));
  EXPECT_TRUE(late.AwaitClose());
  EXPECT_NE(waiting.ReadUntil("raft_term").find("HTTP/1.1 200 OK"), std::string::npos);
  drain.join();
}

}  // namespace
}  // namespace cairn::kv::api
