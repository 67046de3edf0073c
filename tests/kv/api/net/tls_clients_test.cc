#include "kv/api/net/tls_clients.h"

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <array>

namespace cairn::kv::api {
namespace {

// A registered name that another socket can bind, as it could in another network namespace.
class RegisteredName : public testing::Test {
 protected:
  void SetUp() override {
    const UniqueFd relay(::socket(AF_UNIX, SOCK_STREAM, 0));
    registration_ = clients_.Register(relay.get(), {.address = "", .common_name = "root"});
    ASSERT_EQ(::getsockname(relay.get(), reinterpret_cast<sockaddr*>(&name_), &length_), 0);
    std::array<int, 2> ends{};
    ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()), 0);
    client_.reset(ends[0]);
    accepted_.reset(ends[1]);
  }
  void TakeName() { ASSERT_EQ(::bind(client_.get(), reinterpret_cast<sockaddr*>(&name_), length_), 0); }
  bool Identifies() { return clients_.Find(std::string("unix-abstract:") + &name_.sun_path[1]).has_value(); }
  bool Connected() { return ::send(client_.get(), "x", 1, MSG_NOSIGNAL) == 1; }

  TlsClients clients_;
  TlsClients::Registration registration_;
  sockaddr_un name_{};
  socklen_t length_ = sizeof(name_);
  UniqueFd client_, accepted_, served_;
};

TEST_F(RegisteredName, DoesNotAffectOtherClients) {
  clients_.HandOverAnonymous(std::move(accepted_), [this](UniqueFd socket) { served_ = std::move(socket); });
  EXPECT_TRUE(Connected());
  EXPECT_TRUE(Identifies());
}

TEST_F(RegisteredName, TakenBeforeTheHandOverIsNotServed) {
  TakeName();
  clients_.HandOverAnonymous(std::move(accepted_), [this](UniqueFd socket) { served_ = std::move(socket); });
  EXPECT_FALSE(served_.valid());
  EXPECT_TRUE(Identifies());
}

TEST_F(RegisteredName, TakenDuringTheHandOverGrantsNoIdentity) {
  clients_.HandOverAnonymous(std::move(accepted_), [this](UniqueFd socket) {
    TakeName();
    served_ = std::move(socket);
  });
  EXPECT_FALSE(Connected());
  EXPECT_FALSE(Identifies());
}

}  // namespace
}  // namespace cairn::kv::api
