#include "kv/api/peer/offline_server.h"

#include <grpcpp/create_channel_posix.h>
#include <gtest/gtest.h>
#include <sys/socket.h>

#include <array>
#include <vector>

#include "etcd/rpc.pb.h"
#include "kv/api/protocol/peer_calls.h"

namespace cairn::kv::api {
namespace {

TEST(OfflinePeerServer, RejectsConcurrentCallsAndStopsBesideOpenConnections) {
  std::vector<PeerTarget> targets;
  grpc::Service no_methods;
  OfflinePeerServer server;
  server.RejectOtherCallsWith({grpc::StatusCode::UNAVAILABLE, "it waits"});
  const auto connect = [&](const OfflinePeerServer::AddConnection& add) {
    for (int i = 0; i < 16; ++i) {
      std::array<int, 2> pair{};
      EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair.data()), 0);
      add(UniqueFd(pair[0]), "");
      targets.push_back({.channel = grpc::CreateInsecureChannelFromFd("peer", pair[1])});
    }
    return std::unique_ptr<Acceptor>();
  };
  ASSERT_TRUE(server.Start(no_methods, connect).ok());
  for (int round = 0; round < 20; ++round) {
    for (const auto& result :
         CallPeers<etcdserverpb::StatusResponse>(targets, "/etcdserverpb.Maintenance/Status",
                                                 etcdserverpb::StatusRequest(), std::chrono::minutes(1))) {
      ASSERT_EQ(result.status.error_message(), "it waits");
    }
  }
}

}  // namespace
}  // namespace cairn::kv::api
