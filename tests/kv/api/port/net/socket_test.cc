#include "kv/api/port/net/socket.h"

#include <gtest/gtest.h>

#include "tests/kv/api/port/net/socket_pair.h"

namespace cairn::kv::api {
namespace {

class AttachedSocket : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_TRUE(socket_.Attach(loop_)); }
  EventLoop::Job Count() {
    return [this] { ++completions_; };
  }

  const std::string large_ = std::string(1 << 20, 'a');
  EventLoop loop_;
  SocketPair pair_;
  Socket& socket_ = *pair_.server;
  int completions_ = 0;
};

TEST_F(AttachedSocket, HalfClosesAfterAllThatWasWritten) {
  socket_.Write(large_);
  ASSERT_TRUE(socket_.blocked());
  while (pair_.Receive()) {
  }
  socket_.Write("last");
  socket_.EndOutput();
  socket_.Write("dropped");
  socket_.AwaitFlushed(Count());
  while (pair_.Receive()) loop_.RunReady();
  EXPECT_TRUE(pair_.received == large_ + "last");
  EXPECT_TRUE(pair_.ended);
  EXPECT_EQ(completions_, 1);
}

// Asio's epoll is edge-triggered, and readers stop before the socket is empty.
TEST_F(AttachedSocket, ReportsInputThatIsLeftUnread) {
  pair_.unsent = "ab";
  pair_.Send();
  std::array<char, 1> byte{};
  for (const int expected : {1, 2, 2}) {
    socket_.AwaitReadable(Count());
    loop_.RunReady();
    EXPECT_EQ(completions_, expected);
    socket_.Read(byte);
  }
}

TEST_F(AttachedSocket, CloseCompletesEarlierAndLaterWaitsFromTheLoop) {
  socket_.Write(large_);
  for (int i = 0; i < 2; ++i) {
    socket_.AwaitReadable(Count());
    socket_.AwaitFlushed(Count());
    socket_.Close();
  }
  EXPECT_EQ(completions_, 0);
  loop_.RunReady();
  EXPECT_EQ(completions_, 4);
}

TEST_F(AttachedSocket, DisconnectFailsABlockedWrite) {
  socket_.Write(large_);
  socket_.AwaitFlushed(Count());
  pair_.client.reset();
  loop_.RunReady();
  EXPECT_EQ(completions_, 1);
  EXPECT_TRUE(socket_.failed());
}

}  // namespace
}  // namespace cairn::kv::api
