// The ports of a process, through its phases.
#include "kv/node/ports.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <string>

#include "etcd/rpc.pb.h"
#include "kv/assembly/phase.h"
#include "kv/membership/peer_caller.h"
#include "tests/kv/api/raw_client.h"
#include "tests/kv/assembly/member_settings.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::kv::assembly {
namespace {

class PortsInPhases : public ::testing::Test {
 protected:
  using Message = etcdserverpb::PutRequest;

  void SetUp() override {
    const auto listeners = ports_.HandOver();
    ASSERT_TRUE(listeners.ok()) << listeners.status();
    listeners_ = *listeners;
    client_port_ = api::Acceptor::Bind({.listen = listeners_.clients}).value()->ports().at(0);
    peer_url_ =
        "http://127.0.0.1:" + std::to_string(api::Acceptor::Bind(listeners_.peers).value()->ports().at(0));
  }

  void Enter(const Phase& phase) { ports_.Announce(AbsenceIn(phase).value()); }

  [[nodiscard]] std::string Get(const std::string& path, const std::string& agent = "curl/8") const {
    api::RawClient client(client_port_);
    client.Send("GET " + path + " HTTP/1.1\r\nHost: test\r\nUser-Agent: " + agent +
                "\r\nConnection: close\r\n\r\n");
    return client.ReadUntil("never comes: read to the end");
  }
  [[nodiscard]] bool Passes(const std::string& path, const std::string& agent = "curl/8") const {
    return Get(path, agent).starts_with("HTTP/1.1 200");
  }

  [[nodiscard]] absl::Status CallPeerPort(const char* path) const {
    return PeerCaller(nullptr)
        .Call<Message>(peer_url_, {.path = path, .message = Message(), .timeout = std::chrono::minutes(1)})
        .status();
  }

  const Settings settings_ = SettingsIn("/nonexistent/member");
  node::Ports ports_{settings_};
  node::Ports::Listeners listeners_;
  std::uint16_t client_port_ = 0;
  std::string peer_url_;
};

TEST_F(PortsInPhases, PassTheProbesThatWouldEndTheProcess) {
  for (const Phase& phase : std::vector<Phase>{Converting(), Inspecting(), Joining(), Restoring(), Starting(),
                                               Repairing{{}, {}}, AwaitingData()}) {
    SCOPED_TRACE(phase.index());
    Enter(phase);
    const bool converts = std::holds_alternative<Converting>(phase);
    const bool is_live = converts || std::holds_alternative<AwaitingData>(phase);
    EXPECT_TRUE(Passes("/livez"));
    EXPECT_EQ(Passes("/health?serializable=true"), is_live);
    EXPECT_EQ(Passes("/health", "kube-probe/1.30"), is_live);
    EXPECT_EQ(Passes("/readyz", "kube-probe/1.30"), converts);
    for (const char* const path : {"/health", "/readyz", "/metrics"})
      EXPECT_TRUE(Get(path).starts_with("HTTP/1.1 503")) << path;
    // Only with this code do followers elect another leader at once.
    EXPECT_EQ(CallPeerPort("/test/Echo"), absl::UnavailableError(std::string(AbsenceIn(phase)->to_peers)));
  }
}

TEST_F(PortsInPhases, DetailsAndMetricsEndWithTheirPhase) {
  Enter(Joining());
  ports_.SetDetail("no leader");
  ports_.SetMetrics([](api::MetricFamilies& out) { out.Gauge("waits", "", 1); });
  EXPECT_TRUE(Get("/health").contains("waiting to join the cluster: no leader"));
  EXPECT_TRUE(Get("/metrics").contains("\nwaits 1"));
  Enter(Starting());
  EXPECT_TRUE(Get("/health").contains(R"("reason":"starting")"));
  EXPECT_FALSE(Passes("/metrics"));
}

TEST_F(PortsInPhases, APeerServiceEndsWithItsScope) {
  Enter(Joining());
  const auto echo = [](const Message& request) -> absl::StatusOr<Message> { return request; };
  auto service = ports_.ServePeers<Message>("/test/Echo", echo, absl::NotFoundError("other")).value();
  EXPECT_TRUE(CallPeerPort("/test/Echo").ok());
  EXPECT_EQ(CallPeerPort("/test/Other"), absl::NotFoundError("other"));
  service.reset();
  EXPECT_TRUE(absl::IsUnavailable(CallPeerPort("/test/Echo")));
}

TEST_F(PortsInPhases, StayBoundUntilNeitherTheProcessNorAServerHasThem) {
  const auto is_taken = [this] {
    return !api::Acceptor::Bind({.listen = {{.host = "127.0.0.1", .port = client_port_}}}).ok();
  };
  Enter(Repairing{{}, {}});
  auto server = api::Acceptor::Bind({.listen = ports_.HandOver().value().clients}).value();
  EXPECT_EQ(server->ports().at(0), client_port_);
  ports_.Close();
  EXPECT_TRUE(is_taken());
  server.reset();
  EXPECT_TRUE(listeners_.clients.at(0).bound.expired());
}

TEST(Ports, BindAUnixSocketAgainWhoseFileWasDeleted) {
  const test::TempDirectory directory;
  const std::string path = directory.path() + "/socket";
  Settings settings = SettingsIn(directory.path() + "/member");
  settings.listen_client_urls = {ParseUrl("unix://" + path).value()};
  node::Ports ports(settings);
  ASSERT_TRUE(ports.Open().ok());
  ASSERT_TRUE(std::filesystem::remove(path));
  ASSERT_TRUE(ports.HandOver().ok());
  EXPECT_TRUE(std::filesystem::is_socket(path));
}

// A restore removes them.
TEST(Ports, PresentNewSelfSignedCertificatesAtOnce) {
  const test::TempDirectory directory;
  Settings settings = SettingsIn(directory.path() + "/member");
  tls::Policy& policy = settings.client_tls.emplace();
  policy.self_signed = true;
  policy.certificate_file = settings.data_directory + "/fixtures/client.crt";
  policy.key_file = settings.data_directory + "/fixtures/client.key";
  node::Ports ports(settings);
  ASSERT_EQ(ports.OpenTls(), absl::OkStatus());
  const auto first = ports.tls().client()->current();
  ASSERT_TRUE(ports.OpenTls().ok());
  EXPECT_EQ(ports.tls().client()->current(), first);
  std::filesystem::remove_all(settings.data_directory);
  ASSERT_TRUE(ports.OpenTls().ok());
  EXPECT_NE(ports.tls().client()->current(), first);
}

}  // namespace
}  // namespace cairn::kv::assembly
