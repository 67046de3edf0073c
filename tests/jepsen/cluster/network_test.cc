// Real sockets on loopback; this process stands for all nodes.
#include "jepsen/cluster/network.h"

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <string>

#include "jepsen/cluster/ports.h"

namespace cairn::jepsen {
namespace {

using std::chrono::milliseconds;

sockaddr_in Loopback(std::uint16_t port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  return address;
}

class Socket {
 public:
  explicit Socket(int descriptor) : descriptor_(descriptor) {}
  ~Socket() { close(descriptor_); }
  Socket(const Socket&) = delete;
  Socket& operator=(const Socket&) = delete;

  void Send(const std::string& text) const {
    ASSERT_EQ(send(descriptor_, text.data(), text.size(), 0), ssize_t(text.size()));
  }
  // What comes within the time: "" at the end of the stream, "nothing", or "reset".
  std::string Receive(milliseconds timeout) const {
    const timeval time{.tv_sec = timeout.count() / 1000, .tv_usec = timeout.count() % 1000 * 1000};
    setsockopt(descriptor_, SOL_SOCKET, SO_RCVTIMEO, &time, sizeof(time));
    std::array<char, 100> buffer{};
    const ssize_t got = recv(descriptor_, buffer.data(), buffer.size(), 0);
    if (got >= 0) return {buffer.data(), static_cast<std::size_t>(got)};
    return errno == ECONNRESET ? "reset" : "nothing";
  }
  int descriptor() const { return descriptor_; }

 private:
  const int descriptor_;
};

// Node 0 is this process, which dials; node 1 is a socket that listens, and is no process that the network
// knows.
class NetworkTest : public testing::Test {
 protected:
  void SetUp() override {
    const auto ports = FreePorts(2);
    ASSERT_TRUE(ports.ok());
    proxy_ = (*ports)[0];
    behind_ = (*ports)[1];
    ASSERT_TRUE(network_.Open(1, proxy_, behind_).ok());
    network_.SetProcess(0, getpid());
    network_.Start();
  }

  void Listen() {
    // FreePorts() also returns ports with connections in TIME_WAIT.
    const int on = 1;
    ASSERT_EQ(setsockopt(listener_.descriptor(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)), 0);
    const sockaddr_in address = Loopback(behind_);
    ASSERT_EQ(bind(listener_.descriptor(), reinterpret_cast<const sockaddr*>(&address), sizeof(address)), 0);
    ASSERT_EQ(listen(listener_.descriptor(), 5), 0);
  }
  int Dial() const {
    const int dialer = socket(AF_INET, SOCK_STREAM, 0);
    const sockaddr_in address = Loopback(proxy_);
    EXPECT_EQ(connect(dialer, reinterpret_cast<const sockaddr*>(&address), sizeof(address)), 0);
    return dialer;
  }
  int Accept() const { return accept(listener_.descriptor(), nullptr, nullptr); }

  std::uint16_t proxy_ = 0;
  std::uint16_t behind_ = 0;
  Socket listener_{socket(AF_INET, SOCK_STREAM, 0)};
  Network network_{2, 1};
};

constexpr milliseconds kSoon{10'000};
constexpr milliseconds kNotNow{100};

TEST_F(NetworkTest, ForwardsDataAndEofBothWays) {
  Listen();
  auto dialer = std::make_unique<Socket>(Dial());
  const Socket target(Accept());
  dialer->Send("there");
  EXPECT_EQ(target.Receive(kSoon), "there");
  target.Send("back");
  EXPECT_EQ(dialer->Receive(kSoon), "back");
  dialer.reset();
  EXPECT_EQ(target.Receive(kSoon), "");
}

TEST_F(NetworkTest, ResetsIfTheTargetIsNotListening) {
  network_.SetLink(0, 1, {.cut = true});  // Otherwise connect() may already report the reset.
  const Socket dialer(Dial());
  network_.Heal();
  EXPECT_EQ(dialer.Receive(kSoon), "reset");
}

TEST_F(NetworkTest, ACutBlocksOneDirectionUntilHealed) {
  Listen();
  const Socket dialer(Dial());
  const Socket target(Accept());
  dialer.Send("first");  // So that the connection belongs to its link before that is cut.
  ASSERT_EQ(target.Receive(kSoon), "first");
  network_.SetLink(0, 1, {.cut = true});
  dialer.Send("there");
  EXPECT_EQ(target.Receive(kNotNow), "nothing");
  target.Send("back");
  EXPECT_EQ(dialer.Receive(kSoon), "back");
  network_.Heal();
  EXPECT_EQ(target.Receive(kSoon), "there");
}

// As gRPC dials.
TEST_F(NetworkTest, IdentifiesADialerWithAnIpv6Socket) {
  Listen();
  network_.SetLink(0, 1, {.cut = true});
  const Socket dialer(socket(AF_INET6, SOCK_STREAM, 0));
  sockaddr_in6 address{};
  address.sin6_family = AF_INET6;
  address.sin6_port = htons(proxy_);
  ASSERT_EQ(inet_pton(AF_INET6, "::ffff:127.0.0.1", &address.sin6_addr), 1);
  ASSERT_EQ(connect(dialer.descriptor(), reinterpret_cast<const sockaddr*>(&address), sizeof(address)), 0);
  EXPECT_EQ(dialer.Receive(kNotNow), "nothing");
  dialer.Send("there");
  pollfd waiting{.fd = listener_.descriptor(), .events = POLLIN, .revents = 0};
  EXPECT_EQ(poll(&waiting, 1, static_cast<int>(kNotNow.count())), 0);
  network_.Heal();
  const Socket target(Accept());
  EXPECT_EQ(target.Receive(kSoon), "there");
}

TEST_F(NetworkTest, ANewConnectionWaitsForACutLink) {
  Listen();
  network_.SetLink(1, 0, {.cut = true});
  const Socket dialer(Dial());
  dialer.Send("there");
  EXPECT_EQ(dialer.Receive(kNotNow), "nothing");
  network_.Heal();
  const Socket target(Accept());
  EXPECT_EQ(target.Receive(kSoon), "there");
}

TEST_F(NetworkTest, TheLinesOfBothEndsDelayAHealedLink) {
  Listen();
  network_.SetLines({.delay = milliseconds(20)});
  network_.Heal();
  const Socket dialer(Dial());
  const Socket target(Accept());
  const auto start = std::chrono::steady_clock::now();
  dialer.Send("late");
  EXPECT_EQ(target.Receive(kSoon), "late");
  EXPECT_GE(std::chrono::steady_clock::now() - start, milliseconds(40));
}

}  // namespace
}  // namespace cairn::jepsen
