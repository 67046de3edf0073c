#include "kv/api/peer/offline_server.h"

#include <absl/synchronization/notification.h>
#include <grpcpp/create_channel.h>
#include <gtest/gtest.h>

#include <thread>
#include <vector>

#include "etcd/rpc.pb.h"
#include "kv/api/protocol/peer_calls.h"

namespace cairn::kv::api {
namespace {

class OfflinePeerServerTest : public ::testing::Test {
 protected:
  using Message = etcdserverpb::PutRequest;

  void SetUp() override {
    server_->RejectOtherCallsWith(absl::UnavailableError("it waits"));
    const auto echo = [this](const Message& request) -> absl::StatusOr<Message> {
      if (request.key() == "wrong") return absl::NotFoundError("no such key");
      if (request.key() == "slow") {
        entered_.Notify();
        release_.WaitForNotification();
      }
      return request;
    };
    ASSERT_TRUE(
        server_->Start<Message>({.listen = {{.host = "127.0.0.1", .port = 0}}}, "/test/Echo", echo).ok());
    channel_ = grpc::CreateChannel("127.0.0.1:" + std::to_string(server_->ports().at(0)),
                                   grpc::InsecureChannelCredentials());
    ASSERT_TRUE(channel_->WaitForConnected(std::chrono::system_clock::now() + std::chrono::minutes(1)));
  }

  auto Call(const char* method, const std::string& key, std::size_t calls = 1) {
    Message request;
    request.set_key(key);
    return CallPeers<Message>(std::vector<PeerTarget>(calls, {.channel = channel_}), method, request,
                              std::chrono::minutes(1));
  }

  absl::Notification entered_;
  absl::Notification release_;
  std::shared_ptr<grpc::Channel> channel_;
  std::unique_ptr<OfflinePeerServer> server_ = std::make_unique<OfflinePeerServer>();
};

TEST_F(OfflinePeerServerTest, RejectsConcurrentCallsAndStopsBesideOpenConnections) {
  for (int round = 0; round < 20; ++round) {
    for (const auto& result : Call("/test/Other", "key", 16))
      ASSERT_EQ(result.status.error_message(), "it waits");
  }
}

TEST_F(OfflinePeerServerTest, ServesBesideABlockedCallAndEndsThatOnStopping) {
  const std::jthread slow([this] {
    EXPECT_EQ(Call("/test/Echo", "slow").at(0).status.error_code(), grpc::StatusCode::UNAVAILABLE);
    release_.Notify();
  });
  entered_.WaitForNotification();
  EXPECT_EQ(Call("/test/Echo", "key").at(0).response.key(), "key");
  EXPECT_EQ(Call("/test/Echo", "wrong").at(0).status.error_message(), "no such key");
  server_.reset();
}

}  // namespace
}  // namespace cairn::kv::api
