// Calls to peers that are many round trips away.

#include "kv/membership/peer_caller.h"

#include <absl/cleanup/cleanup.h>
#include <arpa/inet.h>
#include <grpcpp/grpcpp.h>
#include <grpcpp/server_posix.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <future>
#include <memory>
#include <optional>
#include <string>

#include "cairn/member_changes.grpc.pb.h"
#include "kv/membership/join.h"
#include "tests/eventually.h"

namespace cairn::kv {
namespace {

// A peer port that rejects each request to join.
class DistantPeer : public ::testing::Test {
 protected:
  struct RejectingService final : v1::MemberChanges::Service {
    grpc::Status Join(grpc::ServerContext* context, const v1::JoinRequest* /*request*/,
                      v1::JoinReply* /*reply*/) override {
      minutes_left = (context->deadline() - std::chrono::system_clock::now()) / std::chrono::minutes(1);
      return {grpc::StatusCode::FAILED_PRECONDITION, "it has had data"};
    }

    std::atomic<std::int64_t> minutes_left{0};  // Of the last call, at its arrival.
  };

  DistantPeer() {
    grpc::ServerBuilder builder;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port_);
    builder.RegisterService(&service_);
    server_ = builder.BuildAndStart();
  }
  ~DistantPeer() override { server_->Shutdown(std::chrono::system_clock::now()); }

  RejectingService service_;
  int port_ = 0;
  std::unique_ptr<grpc::Server> server_;
};

// Operators raise the election timeout for distance.
TEST_F(DistantPeer, HasTwoElectionTimeoutsToRespondToAJoin) {
  Settings settings;
  settings.name = "joiner";
  settings.initial_cluster = {{.name = "founder", .urls = {"http://127.0.0.1:" + std::to_string(port_)}}};
  settings.election_timeout = std::chrono::hours(1);
  const absl::Status status = JoinCluster(settings, nullptr).status();
  ASSERT_TRUE(absl::IsFailedPrecondition(status)) << status;
  EXPECT_GT(service_.minutes_left.load(), 90);
}

// As for a change of the membership, which a follower forwards only once it is connected to the leader.
TEST_F(DistantPeer, IsConnectedThoughThatTakesLongerThanForANearbyOne) {
  const int listener = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const absl::Cleanup close_listener = [listener] { ::close(listener); };
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t length = sizeof(address);
  ASSERT_EQ(::bind(listener, reinterpret_cast<const sockaddr*>(&address), length), 0);
  ASSERT_EQ(::listen(listener, 8), 0);
  ASSERT_EQ(::getsockname(listener, reinterpret_cast<sockaddr*>(&address), &length), 0);
  const std::string url = "http://127.0.0.1:" + std::to_string(ntohs(address.sin_port));

  std::future<std::optional<std::string>> connected = std::async(std::launch::async, [&url] {
    PeerCaller caller(nullptr);
    return caller.Connect({url}, std::chrono::minutes(1));
  });
  // A channel is connected only when the server's first HTTP/2 frame has arrived.
  ASSERT_EQ(connected.wait_for(std::chrono::milliseconds(1500)), std::future_status::timeout);
  const int accepted = ::accept4(listener, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
  ASSERT_GE(accepted, 0);
  grpc::AddInsecureChannelFromFd(server_.get(), accepted);
  EXPECT_EQ(connected.get().value_or(""), url);
}

// If connecting has used up the time of a call, a new connection for each would never leave any.
TEST_F(DistantPeer, KeepsTheConnectionThatAFailedCallHasMade) {
  std::atomic<int> channels{0};  // Each one for an https URL asks for its credentials.
  PeerCaller caller([&channels](const raft::PeerUrl& /*url*/) {
    ++channels;
    return grpc::InsecureChannelCredentials();
  });
  const std::string url = "https://127.0.0.1:" + std::to_string(port_);
  const v1::JoinRequest request;
  const auto is_rejected = [&] {
    const auto reply = caller.Call<v1::JoinReply>(
        url,
        {.path = "/cairn.kv.v1.MemberChanges/Join", .message = request, .timeout = std::chrono::minutes(1)});
    return absl::IsFailedPrecondition(reply.status());
  };
  ASSERT_TRUE(Eventually(is_rejected));
  const int before = channels.load();
  ASSERT_TRUE(is_rejected());
  EXPECT_EQ(channels.load(), before);
  // That call had the connection from its start, so its failure ends it.
  ASSERT_TRUE(Eventually(is_rejected));
  EXPECT_GT(channels.load(), before);
}

}  // namespace
}  // namespace cairn::kv
