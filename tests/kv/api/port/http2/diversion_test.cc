#include "kv/api/port/http2/diversion.h"

#include <gtest/gtest.h>

#include "tests/kv/api/port/http2/port_harness.h"

namespace cairn::kv::api {
namespace {

class DivertingPort : public testing::Test {
 protected:
  static constexpr const char* kStatusPath = "/etcdserverpb.Maintenance/Status";
  static constexpr std::uint32_t kAnyStream = 0x7fffffff;
  static HeaderFields CCore() { return {{"user-agent", "grpc-python/1.51.1 grpc-c/29.0.0 (linux; chttp2)"}}; }

  static Diversion::Client At(std::string_view address) {
    return Diversion::Client::At(address, 1 << NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE);
  }
  static Diversion::Client Local() { return At("Unix socket"); }

  DivertingPort() { harness_.port.diversion = &diversion_; }

  static int Call(Http2Client& client, const char* path, const HeaderFields& metadata,
                  std::size_t bytes = 1) {
    return client.Request(GrpcHead(path, metadata), GrpcMessage(std::string(bytes, 'x')));
  }
  static bool IsHeld(const Http2Client& client) { return !client.frames.contains(NGHTTP2_SETTINGS); }
  // A pause of the test must not end the time for which a reconnect is expected.
  Http2Client& Reconnect() {
    diversion_.ExpectReconnect(Local(), Diversion::Clock::now() + std::chrono::hours(1));
    return harness_.Connect();
  }
  // Whether exactly one connection was diverted since the test began.
  bool ExpectsOneReconnect() {
    return diversion_.TakeReconnect(Local(), began_) && !diversion_.TakeReconnect(Local(), began_);
  }

  const Diversion::Clock::time_point began_ = Diversion::Clock::now();
  Diversion::Mode mode_ = Diversion::Mode::kOn;
  bool is_learner_ = false;
  Diversion diversion_{[this] { return mode_; }, [this] { return is_learner_; }};
  PortHarness harness_;
};

TEST_F(DivertingPort, HoldsHandshakesUntilTheStartIsDecided) {
  mode_ = Diversion::Mode::kUndecided;
  const Http2Client& client = harness_.Connect();
  harness_.Tick(std::chrono::seconds(0));
  EXPECT_TRUE(IsHeld(client));
  EXPECT_TRUE(harness_.server.holds_handshakes());
  mode_ = Diversion::Mode::kOn;
  harness_.Tick(std::chrono::seconds(0));
  EXPECT_FALSE(IsHeld(client));
  EXPECT_FALSE(harness_.server.holds_handshakes());
}

TEST_F(DivertingPort, NeverHoldsTheOwnClient) {
  mode_ = Diversion::Mode::kUndecided;
  Http2Client& client = harness_.clients.emplace_back(Http2Client::Options{.sends_preface = false});
  client.SendRaw(NGHTTP2_CLIENT_MAGIC);
  client.SendRaw(Http2Frame(NGHTTP2_SETTINGS, 0, 0,
                            BigEndian32(NGHTTP2_SETTINGS_HEADER_TABLE_SIZE).substr(2) +
                                BigEndian32(Diversion::kOwnClientTableSize)));
  harness_.server.Add({.socket = std::move(client.socket.server), .first_bytes = "", .serves_http = true});
  harness_.Run();
  EXPECT_FALSE(IsHeld(client));
}

TEST_F(DivertingPort, HoldsAReconnectUntilTheMemberServesButNoOtherConnection) {
  const Http2Client& client = Reconnect();
  EXPECT_FALSE(IsHeld(harness_.Connect()));
  harness_.Tick(std::chrono::seconds(0));
  EXPECT_TRUE(IsHeld(client));
  mode_ = Diversion::Mode::kOff;
  harness_.Tick(std::chrono::seconds(0));
  EXPECT_FALSE(IsHeld(client));
}

TEST_F(DivertingPort, DoesNotHoldAnotherLibraryOnTheSameHost) {
  diversion_.ExpectReconnect(Diversion::Client::At("Unix socket", 0), began_ + std::chrono::hours(1));
  EXPECT_FALSE(IsHeld(harness_.Connect()));
}

TEST_F(DivertingPort, EndsAHoldBeforeTheClientGivesUp) {
  const Http2Client& client = Reconnect();
  harness_.Tick(Diversion::kMaxHold);
  EXPECT_FALSE(IsHeld(client));
}

TEST_F(DivertingPort, ExcludesTheCallsOfTheCCoreAndRunsNoneOfThem) {
  Http2Client& client = harness_.Connect();
  const int status = Call(client, kStatusPath, CCore());
  EXPECT_EQ(harness_.Await(client, status), "0");
  EXPECT_TRUE(client.goaways.empty());
  Call(client, kManualPath, CCore());
  Call(client, kStatusPath, CCore());
  harness_.Run();
  ASSERT_EQ(client.goaways.size(), 1U);
  EXPECT_EQ(client.goaways[0].last_stream, static_cast<std::uint32_t>(status));
  EXPECT_EQ(harness_.calls.size(), 1U);
  EXPECT_TRUE(ExpectsOneReconnect());
}

TEST_F(DivertingPort, ExcludesTheCallOfAGoClientWithoutEtcdsRetries) {
  Http2Client& client = harness_.Connect();
  Call(client, kManualPath, {{"user-agent", "grpc-go/1.59.0"}});
  harness_.Run();
  ASSERT_EQ(client.goaways.size(), 1U);
  EXPECT_EQ(client.goaways[0].last_stream, 0U);
  EXPECT_TRUE(harness_.calls.empty());
}

TEST_F(DivertingPort, KeepsACallThatItsClientWouldNotRepeat) {
  const std::vector<std::pair<HeaderFields, std::size_t>> calls = {
      {CCore(), Diversion::kMaxRepeatedBytes + 1},
      {{{"user-agent", "grpc-python/1.30.0 grpc-c/10.0.0"}}, 1},
      {{{"user-agent", "grpc-java-netty/1.60.0"}}, 1}};
  for (const auto& [metadata, bytes] : calls) {
    Http2Client& client = harness_.Connect();
    EXPECT_EQ(harness_.Await(client, Call(client, kEchoPath, metadata, bytes)), "0");
    ASSERT_FALSE(client.goaways.empty());
    EXPECT_EQ(client.goaways[0].last_stream, kAnyStream);
    EXPECT_TRUE(ExpectsOneReconnect());
  }
}

TEST_F(DivertingPort, TheGoClientRetriesAndLosesItsConnectionAtTheSecondCall) {
  const HeaderFields go = {{"client-api-version", "3.5"}};
  Http2Client& client = harness_.Connect();
  EXPECT_EQ(harness_.Await(client, Call(client, kManualPath, go)), "14: there is no connection available");
  EXPECT_TRUE(client.goaways.empty());
  EXPECT_EQ(harness_.Await(client, Call(client, kManualPath, go)), "14: there is no connection available");
  EXPECT_FALSE(client.goaways.empty());
  EXPECT_TRUE(harness_.calls.empty());
  EXPECT_TRUE(ExpectsOneReconnect());
}

TEST_F(DivertingPort, ProbesAndRenewalsKeepTheirConnection) {
  Http2Client& client = harness_.Connect();
  for (const char* path : {"/grpc.health.v1.Health/Check", "/cairn.v1.Diagnosis/Diagnose",
                           "/etcdserverpb.Maintenance/Snapshot", "/etcdserverpb.Lease/LeaseKeepAlive"})
    EXPECT_EQ(harness_.Await(client, Call(client, path, CCore())), "0") << path;
  EXPECT_TRUE(client.goaways.empty());
}

TEST_F(DivertingPort, AMemberThatJoinsExcludesRenewalsToo) {
  is_learner_ = true;
  Http2Client& client = harness_.Connect();
  Call(client, "/etcdserverpb.Lease/LeaseKeepAlive", CCore());
  harness_.Run();
  ASSERT_EQ(client.goaways.size(), 1U);
  EXPECT_EQ(client.goaways[0].last_stream, 0U);
  EXPECT_TRUE(harness_.calls.empty());
}

TEST_F(DivertingPort, TheClientOfAnEarlierReleaseKeepsItsConnection) {
  const std::pair<std::string, std::string> agent = {"user-agent", "grpc-c++/1.51.1 grpc-c/29.0.0"};
  Http2Client& client = harness_.Connect();
  EXPECT_EQ(harness_.Await(client, Call(client, kEchoPath, {agent, {"hasleader", "true"}})), "0");
  EXPECT_EQ(harness_.Await(client, Call(client, "/etcdserverpb.Auth/AuthStatus", {agent})), "0");
  EXPECT_TRUE(client.goaways.empty());
}

TEST_F(DivertingPort, AClientThatDoesNotWaitForTheHandshakeIsLeftAlone) {
  Http2Client& proxy = Reconnect();
  EXPECT_EQ(harness_.Await(proxy, Call(proxy, kEchoPath, CCore())), "0");
  EXPECT_EQ(harness_.Await(proxy, Call(proxy, kEchoPath, CCore())), "0");
  EXPECT_TRUE(proxy.goaways.empty());
}

TEST_F(DivertingPort, AReconnectComesSoonAndFromTheSameHost) {
  diversion_.ExpectReconnect(At("10.0.0.1:4000"), began_);
  EXPECT_FALSE(diversion_.TakeReconnect(At("10.0.0.2:4000"), began_));
  EXPECT_TRUE(diversion_.TakeReconnect(At("10.0.0.1:4001"), began_));
  diversion_.ExpectReconnect(At("10.0.0.1:4000"), began_);
  EXPECT_FALSE(diversion_.TakeReconnect(At("10.0.0.1:4001"), began_ + Diversion::kReconnectTime));
}

TEST_F(DivertingPort, ExpectsABoundedNumberOfReconnects) {
  diversion_.ExpectReconnect(At("10.0.0.1:4000"), began_);
  for (std::size_t i = 0; i < Diversion::kMaxExpected; ++i)
    diversion_.ExpectReconnect(At("10.0.0.2:4000"), began_);
  EXPECT_FALSE(diversion_.TakeReconnect(At("10.0.0.1:4001"), began_));
}

}  // namespace
}  // namespace cairn::kv::api
