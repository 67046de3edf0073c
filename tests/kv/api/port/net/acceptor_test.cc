#include "kv/api/port/net/acceptor.h"

#include <gtest/gtest.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <limits>
#include <memory>
#include <string>
#include <vector>

#include "raft/base/status.h"
#include "tests/eventually.h"
#include "tests/kv/api/raw_client.h"

namespace cairn::kv::api {
namespace {

constexpr std::string_view kHttp2Preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

class AcceptorTest : public testing::Test {
 protected:
  void Start(std::size_t max_half_open = 100, std::chrono::milliseconds deadline = std::chrono::seconds(60),
             int max_descriptor = std::numeric_limits<int>::max()) {
    auto bound = Acceptor::Bind({.listen = {{.host = "127.0.0.1", .port = 0}},
                                 .max_half_open = max_half_open,
                                 .half_open_deadline = deadline,
                                 .max_descriptor = max_descriptor});
    ASSERT_TRUE(bound.ok()) << bound.status();
    acceptor_ = *std::move(bound);
    port_ = acceptor_->ports().at(0);
    acceptor_->Start([this](const AcceptedConnection& accepted) { Keep(http2_, accepted); },
                     [this](const AcceptedConnection& accepted) { Keep(http1_, accepted); });
  }

  struct Received {
    UniqueFd socket;
    std::string bytes;
  };
  void Keep(std::vector<Received>& list, const AcceptedConnection& accepted) {
    const absl::MutexLock lock(&mu_);
    list.push_back({UniqueFd(::dup(accepted.socket->descriptor())), accepted.first_bytes});
  }
  std::string Await(const std::vector<Received>& list, std::size_t count) {
    const absl::MutexLock lock(&mu_);
    const auto enough = [&] { return list.size() >= count; };
    EXPECT_TRUE(mu_.AwaitWithTimeout(absl::Condition(&enough), absl::Seconds(10)));
    return list.size() < count ? std::string() : list[count - 1].bytes;
  }

  absl::Mutex mu_;
  std::vector<Received> http2_;
  std::vector<Received> http1_;
  std::unique_ptr<Acceptor> acceptor_;
  std::uint16_t port_ = 0;
};

TEST_F(AcceptorTest, GivesEachProtocolItsConnectionsWithTheBytesRead) {
  Start();
  RawClient http2(port_);
  http2.Send(kHttp2Preface);
  EXPECT_TRUE(Await(http2_, 1).starts_with(kHttp2Preface));
  RawClient http1(port_);
  http1.Send("GET /");
  EXPECT_EQ(Await(http1_, 1), "GET /");
}

TEST_F(AcceptorTest, ConnectionsHaveTcpKeepalive) {
  Start();
  RawClient client(port_);
  client.Send("GET /");
  ASSERT_EQ(Await(http1_, 1), "GET /");
  int value = 0;
  socklen_t length = sizeof(value);
  ::getsockopt(http1_[0].socket.get(), SOL_SOCKET, SO_KEEPALIVE, &value, &length);
  EXPECT_EQ(value, 1);
  ::getsockopt(http1_[0].socket.get(), IPPROTO_TCP, TCP_KEEPIDLE, &value, &length);
  EXPECT_EQ(value, 30);
}

TEST_F(AcceptorTest, WaitsForAPrefaceThatComesByteByByte) {
  Start();
  RawClient client(port_);
  for (const char c : kHttp2Preface) client.Send(std::string(1, c));
  EXPECT_EQ(Await(http2_, 1), kHttp2Preface);
}

TEST_F(AcceptorTest, ClosesUnknownProtocols) {
  Start();
  RawClient client(port_);
  client.Send("\x16\x03\x01 a TLS greeting");
  EXPECT_TRUE(client.AwaitClose());
}

TEST_F(AcceptorTest, ClosesHalfOpenConnectionsAtTheirDeadline) {
  Start(100, std::chrono::milliseconds(50));
  RawClient silent(port_);
  RawClient halting(port_);
  halting.Send("PRI * HT");
  EXPECT_TRUE(silent.AwaitClose());
  EXPECT_TRUE(halting.AwaitClose());
  RawClient later(port_);
  EXPECT_TRUE(later.AwaitClose());
}

TEST_F(AcceptorTest, AFloodOfHalfOpenConnectionsLocksNoClientOut) {
  Start(3);
  std::vector<std::unique_ptr<RawClient>> silent;
  for (int i = 0; i < 5; ++i) silent.push_back(std::make_unique<RawClient>(port_));
  RawClient client(port_);
  client.Send(kHttp2Preface);
  EXPECT_EQ(Await(http2_, 1), kHttp2Preface);
  EXPECT_TRUE(silent[0]->AwaitClose());
  EXPECT_TRUE(silent[1]->AwaitClose());
  EXPECT_LE(acceptor_->half_open(), 3U);
}

TEST_F(AcceptorTest, ClientsThatCloseAtOnceLeaveNothingBehind) {
  Start();
  for (int i = 0; i < 20; ++i) RawClient gone(port_);
  RawClient client(port_);
  client.Send("GET / HTTP/1.1\r\n");
  Await(http1_, 1);
  EXPECT_TRUE(Eventually([&] { return acceptor_->half_open() == 0; }));
}

TEST_F(AcceptorTest, StopClosesHalfOpenConnections) {
  Start();
  RawClient silent(port_);
  acceptor_->Stop();
  EXPECT_TRUE(silent.AwaitClose());
}

TEST_F(AcceptorTest, DeliversAHalfOpenConnectionAfterItStopsListening) {
  Start();
  RawClient client(port_);
  acceptor_->StopListening();
  EXPECT_TRUE(acceptor_->HasUndeliveredConnections());
  client.Send("GET /");
  EXPECT_EQ(Await(http1_, 1), "GET /");
}

TEST_F(AcceptorTest, ReportsTheAddressInUse) {
  Start();
  const auto second = Acceptor::Bind({.listen = {{.host = "127.0.0.1", .port = port_}}});
  ASSERT_FALSE(second.ok());
  EXPECT_EQ(MessageOf(second.status()),
            "cannot listen on 127.0.0.1:" + std::to_string(port_) + ": Address already in use");
}

// Descriptors are given out lowest first, to clients as to the log: those above a number are not for clients.
TEST_F(AcceptorTest, ConnectionsDoNotTakeTheLastDescriptors) {
  // Taken before the acceptor's thread starts, so that no descriptor below the limit is free.
  std::vector<UniqueFd> taken(20);
  for (UniqueFd& each : taken) each = UniqueFd(::dup(STDERR_FILENO));
  Start(100, std::chrono::seconds(60), taken.back().get());
  RawClient refused(port_);
  refused.Send("GET /refused");
  EXPECT_TRUE(refused.AwaitClose());

  taken.clear();
  RawClient later(port_);
  later.Send("GET /");
  EXPECT_EQ(Await(http1_, 1), "GET /");
}

}  // namespace
}  // namespace cairn::kv::api
