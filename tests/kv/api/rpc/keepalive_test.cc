#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "tests/kv/api/api_test_base.h"
#include "tests/kv/api/raw_client.h"

namespace cairn::kv::api {
namespace {

// gRPC's words to a client that it disconnects for its pings.
constexpr char kTooManyPings[] = "too_many_pings";

// Clients ping to see whether their server is still there, and must not be disconnected for it. gRPC's own
// limits allow a ping every five minutes beside an idle call and every two hours without one, and bear with
// two that come too early.
class Keepalive : public ApiTest {
 protected:
  // How many of ten consecutive pings the server acknowledged before GOAWAY.
  static int Responded(RawClient& client) {
    for (int i = 0; i < 10; ++i) {
      const std::string bytes = "pinged_" + std::to_string(i);
      client.Send(Http2Ping(bytes));
      const std::string seen = client.ReadUntil(bytes);
      if (seen.find(kTooManyPings) != std::string::npos || seen.find(bytes) == std::string::npos) return i;
      client.ClearReceived();
    }
    return 10;
  }
};

// Time does not pass in this test: what is checked is that our limit counts, and not the library's.
TEST_F(Keepalive, AllowsPingsAtTheConfiguredInterval) {
  EXPECT_LT(options_.ping_interval_min, std::chrono::seconds(10)) << "Go's clients ping every 10 s";
  options_.ping_interval_min = std::chrono::milliseconds(0);
  Start();

  RawClient without_call(port_);
  without_call.Send(Http2Preface() + Http2SettingsAck());
  EXPECT_EQ(Responded(without_call), 10);

  RawClient idle(port_);
  idle.Send(Http2Preface() + Http2SettingsAck() + Http2Headers(1, "/etcdserverpb.Watch/Watch"));
  EXPECT_EQ(Responded(idle), 10);
}

TEST_F(Keepalive, DisconnectsAClientThatPingsTooOften) {
  Start();
  RawClient client(port_);
  client.Send(Http2Preface() + Http2SettingsAck());
  EXPECT_LT(Responded(client), 10);
  EXPECT_NE(client.ReadUntil(kTooManyPings).find(kTooManyPings), std::string::npos);
}

}  // namespace
}  // namespace cairn::kv::api
