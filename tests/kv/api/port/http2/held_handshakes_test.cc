#include <gtest/gtest.h>

#include "kv/api/port/http2/http2_connection.h"
#include "tests/kv/api/port/http2/port_harness.h"

namespace cairn::kv::api {
namespace {

class HeldHandshakes : public testing::Test {
 protected:
  HeldHandshakes() {
    harness_.port.holds_handshakes = [this] { return holds_; };
  }

  static bool IsHeld(const Http2Client& client) { return !client.frames.contains(NGHTTP2_SETTINGS); }
  void SetHolds(bool holds) {
    holds_ = holds;
    harness_.Tick(std::chrono::seconds(0));
  }

  bool holds_ = true;
  PortHarness harness_;
};

TEST_F(HeldHandshakes, LastUntilTheMemberServes) {
  const Http2Client& client = harness_.Connect();
  harness_.Tick(std::chrono::minutes(1));
  EXPECT_TRUE(IsHeld(client));
  EXPECT_TRUE(harness_.server.holds_handshakes());
  SetHolds(false);
  EXPECT_FALSE(IsHeld(client));
  EXPECT_FALSE(harness_.server.holds_handshakes());
  EXPECT_TRUE(client.goaways.empty());
}

TEST_F(HeldHandshakes, SpareTheOwnClient) {
  Http2Client& client = harness_.clients.emplace_back(Http2Client::Options{.sends_preface = false});
  client.SendRaw(NGHTTP2_CLIENT_MAGIC);
  client.SendRaw(Http2Frame(NGHTTP2_SETTINGS, 0, 0,
                            BigEndian32(NGHTTP2_SETTINGS_HEADER_TABLE_SIZE).substr(2) +
                                BigEndian32(Http2Connection::kOwnClientTableSize)));
  harness_.server.Add({.socket = std::move(client.socket.server), .first_bytes = "", .serves_http = true});
  harness_.Run();
  SetHolds(true);
  EXPECT_FALSE(IsHeld(client));
  EXPECT_TRUE(client.goaways.empty());
}

TEST_F(HeldHandshakes, AnEarlierConnectionIsToldToReconnect) {
  SetHolds(false);
  const Http2Client& client = harness_.Connect();
  SetHolds(false);
  EXPECT_TRUE(client.goaways.empty());
  SetHolds(true);
  EXPECT_FALSE(client.goaways.empty());
}

TEST_F(HeldHandshakes, AProxyThatDoesNotAwaitTheHandshakeKeepsItsConnection) {
  Http2Client& proxy = harness_.Connect();
  for (int call = 0; call < 2; ++call) {
    EXPECT_EQ(harness_.Await(proxy, proxy.Request(GrpcHead(kEchoPath, {}), GrpcMessage("x"))), "0");
    SetHolds(true);
  }
  EXPECT_TRUE(proxy.goaways.empty());
}

}  // namespace
}  // namespace cairn::kv::api
