#include <gtest/gtest.h>

#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <thread>
#include <vector>

#include "kv/api/port/http/http_message.h"
#include "kv/api/protocol/methods.h"
#include "tests/kv/api/api_test_base.h"

namespace cairn::kv::api {
namespace {

class Http : public ApiTest {};

TEST_F(Http, VersionIsThreeIntegers) {
  Start();
  const std::string http_response = HttpGet(port_, "/version");
  EXPECT_EQ(StatusOf(http_response), 200);
  EXPECT_EQ(BodyOf(http_response), R"({"etcdserver":"3.7.0","etcdcluster":"3.7.0","storage":"3.7.0"})");
  EXPECT_NE(http_response.find("Content-Type: application/json\r\n"), std::string::npos);
}

TEST_F(Http, AWildcardAllowsOtherOriginsInEveryResponse) {
  options_.http_origins = {"*"};
  Start();
  for (const std::string path : {"/version", "/nowhere"}) {
    const std::string http_response = HttpGet(port_, path);
    EXPECT_NE(http_response.find("Access-Control-Allow-Methods: POST, GET, OPTIONS, PUT, DELETE\r\n"),
              std::string::npos);
    EXPECT_NE(http_response.find("Access-Control-Allow-Origin: *\r\n"), std::string::npos);
    EXPECT_NE(http_response.find("Access-Control-Allow-Headers: accept, content-type, authorization\r\n"),
              std::string::npos);
  }
  EXPECT_EQ(StatusOf(HttpGet(port_, "/anything", "OPTIONS")), 200);
}

std::string GetWith(std::uint16_t port, const std::string& path, const std::string& headers) {
  RawClient client(port);
  client.Send("GET " + path + " HTTP/1.1\r\n" + headers + "Connection: close\r\n\r\n");
  return client.ReadUntil("nothing that comes");
}

TEST_F(Http, OnlyListedOriginsMayReadResponses) {
  options_.http_origins = {"http://good.example:8080", "http://other.example"};
  Start();
  const std::string good = GetWith(port_, "/version", "Host: h\r\nOrigin: http://good.example:8080\r\n");
  EXPECT_EQ(StatusOf(good), 200);
  EXPECT_NE(good.find("Access-Control-Allow-Origin: http://good.example:8080\r\n"), std::string::npos);
  for (const std::string origin : {"", "Origin: http://good.example\r\n", "Origin: \r\n", "Origin: *\r\n"}) {
    const std::string bad = GetWith(port_, "/version", "Host: h\r\n" + origin);
    EXPECT_EQ(StatusOf(bad), origin.size() > 10 ? 403 : 200) << origin;
    EXPECT_EQ(bad.find("Access-Control"), std::string::npos) << origin;
  }
}

TEST_F(Http, OnlyItsOwnPagesAreServedByDefault) {
  Start();
  const auto status = [this](const std::string& host, const std::string& origin,
                             const std::string& more = "") {
    return StatusOf(GetWith(port_, "/version", "Host: " + host + "\r\nOrigin: " + origin + "\r\n" + more));
  };
  for (const std::string host :
       {"127.0.0.1:2379", "[::1]:2379", "localhost:2379", "a.localhost:1", "etcd:2379"}) {
    EXPECT_EQ(status(host, "http://" + host), 200) << host;
    for (const std::string origin : {"https://site.example", "null", "http://localhost:3000"})
      EXPECT_EQ(status(host, origin), 403) << host << origin;
  }
  EXPECT_EQ(status("site.example:2379", "http://site.example:2379"), 403) << "the name may have been rebound";
  EXPECT_EQ(status("n1.example:2379", "https://n1.example:2379"), 200);
  EXPECT_EQ(status("10.0.0.1:2379", "https://proxy.example", "Sec-Fetch-Site: same-origin\r\n"), 200);
  EXPECT_EQ(status("10.0.0.1:2379", "https://proxy.example", "Sec-Fetch-Site: same-site\r\n"), 403);
  EXPECT_EQ(StatusOf(GetWith(port_, "/version", "Host: proxy.example\r\n")), 200) << "no browser";
}

TEST_F(Http, OnlyListedHostsAreServed) {
  options_.http_hosts = {"good.example", "::1", "127.0.0.1"};
  Start();
  for (const std::string host :
       {"good.example", "good.example:2379", "[::1]:2379", "[::1]", "::1", "127.0.0.1:1"}) {
    EXPECT_EQ(StatusOf(GetWith(port_, "/health", "Host: " + host + "\r\n")), 200) << host;
  }
  for (const std::string host : {"evil.example", "good.example.evil.example", "", ":2379", "[", "[]"}) {
    for (const std::string path : {"/health", "/metrics", "/v3/kv/range"}) {
      EXPECT_EQ(StatusOf(GetWith(port_, path, "Host: " + host + "\r\n")), 421) << host << path;
    }
  }
  EXPECT_EQ(StatusOf(GetWith(port_, "/health", "")), 421);
  EXPECT_TRUE(Put("k", "v").ok()) << "gRPC is nothing that a page could speak";
}

TEST_F(Http, ARejectedHostDoesNotInheritThePreviousOrigin) {
  options_.http_hosts = {"good.example"};
  options_.http_origins = {"*"};
  Start();
  RawClient client(port_);
  client.Send("GET /version HTTP/1.1\r\nHost: good.example\r\n\r\n");
  EXPECT_NE(client.ReadUntil("\"}").find("Access-Control-Allow-Origin: *"), std::string::npos);
  client.ClearReceived();
  client.Send("GET /version HTTP/1.1\r\nHost: evil.example\r\nConnection: close\r\n\r\n");
  const std::string rejection = client.ReadUntil("nothing that comes");
  EXPECT_EQ(StatusOf(rejection), 421) << rejection;
  EXPECT_EQ(rejection.find("Access-Control"), std::string::npos) << rejection;
}

TEST_F(Http, WithoutTheGatewayItsPathsAreUnknown) {
  options_.gateway = false;
  Start();
  EXPECT_EQ(StatusOf(HttpPost(port_, "/v3/kv/range", R"({"key":"aw=="})")), 404);
  EXPECT_EQ(StatusOf(HttpGet(port_, "/health")), 200);
}

TEST_F(Http, ProbesMayHaveAPortOfTheirOwn) {
  options_.listen_probes = {{.host = "127.0.0.1", .port = 0}};
  Start();
  const std::uint16_t probes = server_->probe_ports().at(0);
  for (const std::string path : {"/health", "/livez", "/readyz", "/readyz/linearizable_read", "/metrics"}) {
    EXPECT_EQ(StatusOf(HttpGet(probes, path)), 200) << path;
  }
  for (const std::string path : {"/version", "/v3/kv/range", "/"}) {
    EXPECT_EQ(StatusOf(HttpGet(probes, path)), 404) << path;
  }
  EXPECT_EQ(StatusOf(HttpGet(port_, "/health")), 200);
}

TEST_F(Http, APortForProbesBoundsItsSilentConnections) {
  options_.listen_probes = {{.host = "127.0.0.1", .port = 0}};
  options_.max_half_open_connections = 1;
  Start();
  RawClient first(server_->probe_ports().at(0));
  RawClient second(server_->probe_ports().at(0));
  EXPECT_TRUE(first.AwaitClose());
  second.Send("GET /livez HTTP/1.1\r\nConnection: close\r\n\r\n");
  EXPECT_EQ(StatusOf(second.ReadUntil("nothing that comes")), 200) << "closed by the deadline, not the bound";
}

TEST_F(Http, APortForProbesThatIsTakenIsAnError) {
  Start();
  options_.listen_probes = {{.host = "127.0.0.1", .port = port_}};
  const auto second = CoreServer::Start(options_, Dependencies());
  ASSERT_FALSE(second.ok());
  EXPECT_NE(second.status().message().find(std::to_string(port_)), std::string_view::npos);
}

TEST_F(Http, HealthIsALinearizableRead) {
  Start();
  const std::string http_response = HttpGet(port_, "/health");
  EXPECT_EQ(StatusOf(http_response), 200);
  EXPECT_EQ(BodyOf(http_response), R"({"health":"true","reason":""})");
  EXPECT_EQ(group_.barriers(), 1U);
}

TEST_F(Http, HealthReportsTheReason) {
  Start();
  group_.FailWith(raft::MakeRaftError(raft::RaftError::kTimeout, "no quorum"));
  std::string http_response = HttpGet(port_, "/health");
  EXPECT_EQ(StatusOf(http_response), 503);
  EXPECT_EQ(BodyOf(http_response),
            "{\"health\":\"false\",\"reason\":\"RANGE ERROR:etcdserver: request timed out\"}\n");
  group_.SetLeader(std::nullopt);
  http_response = HttpGet(port_, "/health");
  EXPECT_EQ(StatusOf(http_response), 503);
  EXPECT_EQ(BodyOf(http_response), "{\"health\":\"false\",\"reason\":\"RAFT NO LEADER\"}\n");
  EXPECT_EQ(StatusOf(HttpGet(port_, "/health?serializable=true")), 200);
}

TEST_F(Http, LivenessNeedsNoQuorumAndReadinessDoes) {
  Start();
  EXPECT_EQ(BodyOf(HttpGet(port_, "/livez")), "ok\n");
  EXPECT_EQ(BodyOf(HttpGet(port_, "/readyz")), "ok\n");
  EXPECT_EQ(
      BodyOf(HttpGet(port_, "/readyz?verbose")),
      "[+]data_corruption ok\n[+]serializable_read ok\n[+]linearizable_read ok\n[+]non_learner ok\nok\n");
  group_.SetLeader(std::nullopt);
  EXPECT_EQ(StatusOf(HttpGet(port_, "/livez")), 200);
  const std::string http_response = HttpGet(port_, "/readyz");
  EXPECT_EQ(StatusOf(http_response), 503);
  EXPECT_NE(http_response.find("[-]linearizable_read failed: etcdserver: no leader\n"), std::string::npos);
  EXPECT_EQ(StatusOf(HttpGet(port_, "/readyz?exclude=linearizable_read")), 200);
  EXPECT_EQ(StatusOf(HttpGet(port_, "/readyz/linearizable_read")), 503);
  EXPECT_EQ(StatusOf(HttpGet(port_, "/readyz/serializable_read")), 200);
  EXPECT_EQ(StatusOf(HttpGet(port_, "/livez/linearizable_read")), 404);
}

TEST_F(Http, ALearnerIsNotReady) {
  Start();
  is_learner_ = true;
  EXPECT_EQ(StatusOf(HttpGet(port_, "/readyz")), 503);
  EXPECT_EQ(StatusOf(HttpGet(port_, "/livez")), 200);
}

TEST_F(Http, OtherPathsAndMethodsAreRejected) {
  Start();
  EXPECT_EQ(StatusOf(HttpGet(port_, "/v2/keys")), 404);
  EXPECT_EQ(StatusOf(HttpGet(port_, "/healthy")), 404);
  const std::string http_response = HttpGet(port_, "/health", "POST");
  EXPECT_EQ(StatusOf(http_response), 405);
  EXPECT_NE(http_response.find("Allow: GET\r\n"), std::string::npos);
}

TEST_F(Http, HeadIsAllowedOnMetricsAndNeverGetsABody) {
  Start();
  EXPECT_EQ(StatusOf(HttpGet(port_, "/metrics", "HEAD")), 200);
  EXPECT_EQ(StatusOf(HttpGet(port_, "/health", "HEAD")), 405);
  for (const std::string path : {"/metrics", "/health", "/nowhere", "/v3/kv/range"}) {
    EXPECT_TRUE(HttpGet(port_, path, "HEAD").ends_with("\r\n\r\n")) << path;
  }
}

TEST_F(Http, TheFirstRequestMayFollowAnEmptyLineAndUseBareLf) {
  Start();
  RawClient client(port_);
  client.Send("\r\nGET /livez HTTP/1.1\nHost: test\n\n");
  EXPECT_EQ(StatusOf(client.ReadUntil("ok\n")), 200);
}

TEST_F(Http, HundredsOfIdleConnectionsStayUsableByDefault) {
  Start();
  std::vector<std::unique_ptr<RawClient>> clients(300);
  for (int round = 0; round < 2; ++round) {
    for (auto& client : clients) {
      if (client == nullptr) client = std::make_unique<RawClient>(port_);
      client->ClearReceived();
      client->Send("GET /livez HTTP/1.1\r\n\r\n");
      ASSERT_TRUE(client->ReadUntil("ok\n").ends_with("ok\n")) << "round " << round;
    }
  }
}

TEST_F(Http, OneConnectionServesManyRequests) {
  Start();
  RawClient client(port_);
  client.Send(
      "GET /version HTTP/1.1\r\n\r\nGET /livez HTTP/1.1\r\n\r\n");  // The second comes with the first.
  EXPECT_NE(client.ReadUntil("ok\n").find("etcdserver"), std::string::npos);
  client.Send("POST /nowhere HTTP/1.1\r\nContent-Length: 5\r\n\r\nhello");
  client.ReadUntil("404 page not found");
  client.Send("GET /readyz?verbose HTTP/1.1\r\nConnection: close\r\n\r\n");
  client.ReadUntil("non_learner");
  EXPECT_TRUE(client.AwaitClose());
}

TEST_F(Http, OversizedOrMalformedRequestsAreRejectedAndClosed) {
  Start();
  RawClient endless(port_);
  endless.Send("GET /" + std::string(kMaxHttpHeadBytes + 10'000, 'a'));
  EXPECT_TRUE(endless.ReadUntil("\r\n\r\n").starts_with("HTTP/1.1 431 "));
  RawClient nonsense(port_);
  nonsense.Send("GET /\r\n\r\n");
  EXPECT_TRUE(nonsense.ReadUntil("\r\n\r\n").starts_with("HTTP/1.1 400 "));
  EXPECT_TRUE(nonsense.AwaitClose());
  EXPECT_EQ(StatusOf(HttpGet(port_, "/version")), 200);
}

TEST_F(Http, NewConnectionsEvictIdleOnes) {
  options_.max_http_connections = 2;
  Start();
  std::vector<std::unique_ptr<RawClient>> idle;
  for (int i = 0; i < 4; ++i) {
    idle.push_back(std::make_unique<RawClient>(port_));
    idle.back()->Send("GET /version HTTP/1.1\r\n\r\n");
    idle.back()->ReadUntil("storage");
  }
  EXPECT_TRUE(idle[0]->AwaitClose());
  EXPECT_TRUE(idle[1]->AwaitClose());
  EXPECT_EQ(StatusOf(HttpGet(port_, "/version")), 200);
}

TEST_F(Http, ProbesAreServedWhileAllRequestsHang) {
  options_.pollers = 1;
  Start();
  group_.Hold();
  std::thread client([this] { EXPECT_TRUE(Put("k", "v").ok()); });
  group_.AwaitHeld(1);
  EXPECT_EQ(StatusOf(HttpGet(port_, "/livez")), 200);
  EXPECT_EQ(StatusOf(HttpGet(port_, "/metrics")), 200);
  group_.Release();
  client.join();
}

TEST_F(Http, GarbageDoesNotAffectOtherClients) {
  options_.half_open_deadline = std::chrono::milliseconds(100);
  Start();
  EXPECT_TRUE(RawClient(port_).AwaitClose());

  // The short deadline would also close a valid client that is descheduled before its first bytes.
  server_.reset();
  options_.half_open_deadline = std::chrono::minutes(1);
  Start();
  RawClient half_open(port_);
  RawClient tls(port_);
  tls.Send("\x16\x03\x01\x02 hello");
  RawClient broken_http2(port_);
  broken_http2.Send("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + std::string(1000, '\xff'));
  EXPECT_TRUE(Put("k", "v").ok());
  EXPECT_TRUE(tls.AwaitClose());
  EXPECT_TRUE(broken_http2.AwaitClose());
  EXPECT_EQ(StatusOf(HttpGet(port_, "/version")), 200);
}

TEST_F(Http, MetricsAreThereFromTheStart) {
  raft::PeerStats& peer = transport_stats_.peers.emplace_back();
  peer.id = raft::NodeId{0xb2};
  peer.connected = true;
  lease_counts_.granted = 7;
  lease_counts_.renewed = 6;
  lease_counts_.revoked = 5;
  lease_counts_.expired = 4;
  Start();
  const std::string http_response = HttpGet(port_, "/metrics");
  EXPECT_NE(http_response.find("Content-Type: text/plain; version=0.0.4"), std::string::npos);
  for (const std::string line : {
           "etcd_server_has_leader 1\n",
           "etcd_server_is_leader 1\n",
           "etcd_server_leader_changes_seen_total 0\n",
           "etcd_server_proposals_committed_total 40\n",
           "etcd_server_proposals_applied_total 39\n",
           "etcd_server_proposals_pending 0\n",
           "etcd_server_proposals_failed_total 0\n",
           "etcd_server_quota_backend_bytes 5096\n",
           "etcd_disk_wal_fsync_duration_seconds_count 0\n",
           "etcd_disk_backend_commit_duration_seconds_count 0\n",
           "etcd_mvcc_db_total_size_in_bytes 4096\n",
           "etcd_mvcc_db_total_size_in_use_in_bytes 1024\n",
           "etcd_debugging_mvcc_db_total_size_in_bytes 4096\n",
           "etcd_debugging_mvcc_put_total 0\n",
           "etcd_debugging_mvcc_events_total 0\n",
           "etcd_disk_wal_write_bytes_total 0\n",
           "etcd_disk_backend_snapshot_duration_seconds_count 0\n",
           "etcd_disk_backend_defrag_duration_seconds_count 0\n",
           "etcd_debugging_lease_granted_total 7\n",
           "etcd_debugging_lease_renewed_total 6\n",
           "etcd_debugging_lease_revoked_total 5\n",
           "etcd_debugging_server_lease_expired_total 4\n",
           "cairn_leases 2\n",
           "etcd_network_client_grpc_received_bytes_total 0\n",
           "etcd_network_peer_sent_bytes_total{To=\"b2\"} 0\n",
           "etcd_network_peer_sent_failures_total{To=\"b2\"} 0\n",
           "etcd_network_peer_round_trip_time_seconds_count{To=\"b2\"} 0\n",
           "etcd_network_active_peers{Local=\"a1\",Remote=\"b2\"} 1\n",
           "process_resident_memory_bytes ",
           "process_open_fds ",
       }) {
    EXPECT_NE(http_response.find("\n" + line), std::string::npos) << line;
  }
  for (const Method* const row : server_->backend->methods.of_clients()) {
    const Method& method = *row;
    const std::string labels = "{grpc_type=\"" + std::string(RpcTypeName(method.type)) +
                               "\",grpc_service=\"" + std::string(method.service) + "\",grpc_method=\"" +
                               std::string(method.name) + "\"";
    EXPECT_NE(http_response.find("grpc_server_started_total" + labels + "} 0\n"), std::string::npos)
        << labels;
    EXPECT_NE(http_response.find("grpc_server_handled_total" + labels + ",grpc_code=\"OK\"} 0\n"),
              std::string::npos)
        << labels;
    EXPECT_NE(http_response.find("grpc_server_handled_total" + labels + ",grpc_code=\"Unavailable\"} 0\n"),
              std::string::npos)
        << labels;
  }
}

TEST_F(Http, MetricsCountCallsByCode) {
  Start();
  ASSERT_TRUE(Put("k", "v").ok());
  ASSERT_FALSE(Put("", "v").ok());
  grpc::ClientContext context;
  SetDeadline(context);
  const auto watch = watch_->Watch(&context);
  hub_.AwaitStreams(1);
  const std::string http_response = HttpGet(port_, "/metrics");
  const std::string put = "{grpc_type=\"unary\",grpc_service=\"etcdserverpb.KV\",grpc_method=\"Put\"";
  const std::string watching =
      "{grpc_type=\"bidi_stream\",grpc_service=\"etcdserverpb.Watch\",grpc_method=\"Watch\"";
  for (const std::string& line : {
           "grpc_server_started_total" + put + "} 2\n",
           "grpc_server_handled_total" + put + ",grpc_code=\"OK\"} 1\n",
           "grpc_server_handled_total" + put + ",grpc_code=\"InvalidArgument\"} 1\n",
           "grpc_server_handling_seconds_count" + put + "} 2\n",
           "grpc_server_started_total" + watching + "} 1\n",
           "grpc_server_handled_total" + watching + ",grpc_code=\"OK\"} 0\n",
           std::string("etcd_debugging_mvcc_watch_stream_total 1\n"),
       }) {
    EXPECT_NE(http_response.find("\n" + line), std::string::npos) << line;
  }
}

TEST_F(Http, MetricsCountClientVersions) {
  Start();
  grpc::ClientContext context;
  context.AddMetadata("client-api-version", "3.4");
  etcdserverpb::RangeRequest request;
  request.set_key("k");
  etcdserverpb::RangeResponse response;
  ASSERT_TRUE(kv_->Range(&context, request, &response).ok());
  ASSERT_TRUE(Get("k").ok());
  const std::string http_response = HttpGet(port_, "/metrics");
  EXPECT_NE(
      http_response.find("etcd_server_client_requests_total{type=\"unary\",client_api_version=\"3.4\"} 1\n"),
      std::string::npos);
  EXPECT_NE(http_response.find(
                "etcd_server_client_requests_total{type=\"unary\",client_api_version=\"unknown\"} 1\n"),
            std::string::npos);
}

}  // namespace
}  // namespace cairn::kv::api
