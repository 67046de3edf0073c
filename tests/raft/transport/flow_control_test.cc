#include <absl/cleanup/cleanup.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/raft/transport/recorder.h"

namespace cairn::raft {
namespace {

class FlowControl : public ::testing::Test {
 protected:
  void SetUp() override { testing::Connect({&sender_, &receiver_}); }

  void Send(std::size_t bytes) {
    sender_.transport->Send(receiver_.id(), testing::Numbered(++sent_, bytes));
    sender_.transport->Flush();
  }
  bool AllArrive() {
    return receiver_.recorder.WaitFor(
        [this](const testing::Recorder::Seen& seen) { return seen.messages.size() == sent_; });
  }

  testing::TestMember sender_{1};
  testing::TestMember receiver_{2};
  std::uint64_t sent_ = 0;
};

TEST_F(FlowControl, AMessageThatFillsTheWindowBetweenTwoReadsArrives) {
  receiver_.recorder.Hold();
  Send(100);
  Send(12 << 20);
  // Not needed to pass: it lets the window fill, which nothing reports.
  absl::SleepFor(absl::Milliseconds(200));
  receiver_.recorder.Release();
  EXPECT_TRUE(AllArrive());
}

// The increment of the first WINDOW_UPDATE that the server sends; 0 if none comes.
std::uint32_t FirstWindowUpdate(int fd) {
  constexpr std::uint8_t kWindowUpdate = 8;
  std::array<std::uint8_t, 9> header{};
  std::array<std::uint32_t, 64> payload{};  // The frames of a handshake are shorter.
  while (::recv(fd, header.data(), header.size(), MSG_WAITALL) > 0) {
    if (header[2] > 0 && ::recv(fd, payload.data(), header[2], MSG_WAITALL) <= 0) break;
    if (header[3] == kWindowUpdate) return ntohl(payload[0]);
  }
  return 0;
}

TEST_F(FlowControl, ANewConnectionHasAWindowOfMegabytes) {
  const int fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const absl::Cleanup close = [fd] { ::close(fd); };
  const timeval timeout = absl::ToTimeval(testing::kTimeout);
  ASSERT_EQ(::setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout)), 0);
  const sockaddr_in address{AF_INET, htons(receiver_.port()), {htonl(INADDR_LOOPBACK)}, {}};
  ASSERT_EQ(::connect(fd, reinterpret_cast<const sockaddr*>(&address), sizeof(address)), 0);
  constexpr std::string_view kPreface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
  ASSERT_EQ(::send(fd, kPreface.data(), kPreface.size(), 0), std::ssize(kPreface));
  EXPECT_GT(FirstWindowUpdate(fd), 3U << 20);
}

}  // namespace
}  // namespace cairn::raft
