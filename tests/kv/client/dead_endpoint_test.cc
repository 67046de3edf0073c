#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include "kv/client/client.h"
#include "kv/client/session.h"
#include "raft/base/status.h"
#include "tests/kv/client/fake_cluster.h"

namespace cairn::kv::client {
namespace {

// A port that accepts connections and never responds, as that of a stopped process.
class SilentPort {
 public:
  SilentPort() {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    EXPECT_EQ(bind(socket_, reinterpret_cast<sockaddr*>(&address), size), 0);
    EXPECT_EQ(listen(socket_, 16), 0);
    EXPECT_EQ(getsockname(socket_, reinterpret_cast<sockaddr*>(&address), &size), 0);
    endpoint = ParseEndpoint("127.0.0.1:" + std::to_string(ntohs(address.sin_port))).value();
  }
  ~SilentPort() { close(socket_); }
  SilentPort(const SilentPort&) = delete;
  SilentPort& operator=(const SilentPort&) = delete;

  Endpoint endpoint;

 private:
  const int socket_ = socket(AF_INET, SOCK_STREAM, 0);
};

class DeadEndpoints : public ::testing::Test {
 protected:
  // Waiting for a silent endpoint would take each timeout whole.
  static constexpr std::chrono::seconds kLong{60};
  const CallOptions call{.timeout = kLong, .dial_timeout = kLong};

  SilentPort first;
  SilentPort second;
  testing::FakeCluster cluster{1};
  Client client{{first.endpoint, second.endpoint, cluster.endpoints()[0]},
                {.dial_timeout = kLong, .user = "ann", .password = "secret"}};
};

TEST_F(DeadEndpoints, AWriteReachesTheLastEndpointOnce) {
  cluster.RequirePassword("secret");
  const std::int64_t before = cluster.revision();
  pb::PutRequest request;
  request.set_key("k");
  EXPECT_EQ(client.kv().Put(request, call).status(), absl::OkStatus());
  EXPECT_EQ(cluster.revision(), before + 1);
}

TEST_F(DeadEndpoints, AWatchOpens) {
  const auto watcher = client.Watch({.key = "k",
                                     .start_revision = cluster.Put("k", "v"),
                                     .open_timeout = kLong,
                                     .first_open_timeout = kLong});
  EXPECT_EQ(watcher->Next(kLong).status(), absl::OkStatus());
}

TEST(HungEndpoint, AStreamedRangeMovesOnBeforeItsFirstPiece) {
  testing::FakeCluster cluster(2);
  cluster.Put("k", "v");
  cluster.Freeze(0);
  Client client(cluster.endpoints());
  pb::RangeRequest request;
  request.set_key("k");
  int keys = 0;
  const absl::Status status = client.kv().Stream(
      request, {.timeout = std::chrono::seconds(30), .attempt_timeout = std::chrono::milliseconds(100)},
      [&](const pb::RangeResponse& piece) {
        keys += piece.kvs_size();
        return absl::OkStatus();
      });
  EXPECT_EQ(status, absl::OkStatus());
  EXPECT_EQ(keys, 1);
}

TEST(HungEndpoint, TheTimeLostThereDoesNotEndANewSession) {
  testing::FakeCluster cluster(2);
  cluster.Freeze(0);
  Client client(cluster.endpoints());
  testing::ConnectAll(client.endpoints());
  const std::chrono::seconds ttl{2};
  const auto session = Session::Open(
      client, {.ttl = ttl, .call = {.timeout = std::chrono::seconds(30), .attempt_timeout = ttl}});
  ASSERT_EQ(session.status(), absl::OkStatus());
  EXPECT_FALSE(cluster.renewals().empty());
  EXPECT_EQ((*session)->status(), absl::OkStatus());
}

}  // namespace
}  // namespace cairn::kv::client
