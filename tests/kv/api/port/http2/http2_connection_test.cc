#include <gtest/gtest.h>

#include "tests/kv/api/port/http2/port_harness.h"

namespace cairn::kv::api {
namespace {

// Repeats `frame` until the server ends the connection, and returns its reason.
std::string ReasonAfterRepeating(const std::string& frame, int batch_frames) {
  PortHarness harness;
  Http2Client& other = harness.Connect();
  Http2Client& client = harness.Connect();
  client.Open(GrpcHead(kEchoPath));
  std::string batch;
  for (int i = 0; i < batch_frames; ++i) batch += frame;
  for (int i = 0; i < 500 && !client.socket.ended; ++i) {
    client.SendRaw(batch);
    harness.Run();
  }
  EXPECT_TRUE(client.socket.ended);
  EXPECT_TRUE(harness.Serves(other));
  harness.Tick(std::chrono::minutes(1));
  EXPECT_EQ(harness.port.connections, 1U);
  if (client.goaways.empty()) return "";
  EXPECT_EQ(client.goaways[0].code, NGHTTP2_ENHANCE_YOUR_CALM);
  return client.goaways[0].text;
}

TEST(Http2Connection, LimitsResets) {
  EXPECT_EQ(ReasonAfterRepeating(Http2Frame(NGHTTP2_RST_STREAM, 0, 1, BigEndian32(8)), 10'000),
            "too_many_resets");
}

TEST(Http2Connection, LimitsPings) {
  EXPECT_EQ(ReasonAfterRepeating(Http2Frame(NGHTTP2_PING, 0, 0, "12345678"), 1), "too_many_pings");
}

TEST(Http2Connection, LimitsSettings) {
  EXPECT_EQ(ReasonAfterRepeating(Http2Frame(NGHTTP2_SETTINGS, 0, 0), 300), "too_many_settings");
}

TEST(Http2Connection, LimitsEmptyFrames) {
  EXPECT_EQ(ReasonAfterRepeating(Http2Frame(NGHTTP2_DATA, 0, 1), 3000), "too_many_empty_frames");
  EXPECT_EQ(ReasonAfterRepeating(Http2Frame(NGHTTP2_PRIORITY, 0, 1, BigEndian32(0) + "w"), 3000),
            "too_many_empty_frames");
}

TEST(Http2Connection, LimitsDecodedHeaderBytes) {
  // Each byte is an entry of HPACK's static table, which counts as 60.
  EXPECT_EQ(ReasonAfterRepeating(
                Http2Frame(NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS, 3, std::string(16'000, '\x90')), 1),
            "headers_too_large");
}

TEST(Http2Connection, HugeHeadEndsTheConnection) {
  for (const std::size_t fields : {1, 100}) {
    PortHarness harness;
    Http2Client& client = harness.Connect();
    client.Open(GrpcHead(kEchoPath, HeaderList(fields, {"token", std::string(1'000'000 / fields, 't')})));
    harness.Run();
    EXPECT_TRUE(client.socket.ended);
    EXPECT_TRUE(harness.calls.empty());
  }
}

TEST(Http2Connection, AReusedStreamIdEndsTheConnection) {
  PortHarness harness;
  Http2Client& client = harness.Connect();
  ASSERT_TRUE(harness.Serves(client));
  client.SendRaw(HeaderFrames(1, GrpcHead(kEchoPath)));
  harness.Run();
  EXPECT_EQ(client.goaways.at(0).code, NGHTTP2_PROTOCOL_ERROR);
}

TEST(Http2Connection, AResetBeforeTheHeadersOfItsStreamIsIgnoredHoweverItIsSplit) {
  PortHarness harness;
  Http2Client& client = harness.Connect();
  ASSERT_TRUE(harness.Serves(client));
  const std::string reset = Http2Frame(NGHTTP2_RST_STREAM, 0, 1001, BigEndian32(NGHTTP2_CANCEL));
  const std::string twice = reset + reset;
  for (std::size_t step = 1; step <= twice.size(); ++step) {
    for (std::size_t at = 0; at < twice.size(); at += step) {
      client.SendRaw(twice.substr(at, step));
      harness.Run();
    }
    ASSERT_TRUE(harness.Serves(client)) << step;
  }
  EXPECT_TRUE(client.goaways.empty());
}

TEST(Http2Connection, ClientMayCancelThousandsOfCalls) {
  PortHarness harness;
  Http2Client& client = harness.Connect();
  for (int i = 0; i < 3000; ++i) client.Open(GrpcHead(kEchoPath));
  harness.Run();
  for (const auto& [id, stream] : client.streams) client.Cancel(id);
  EXPECT_TRUE(harness.Serves(client));
  EXPECT_TRUE(client.goaways.empty());
  EXPECT_EQ(harness.port.memory_used, 0U);
}

TEST(Http2Connection, ClientMayPingAfterEachResponse) {
  PortHarness harness;
  Http2Client& client = harness.Connect();
  for (int i = 0; i < 10; ++i) {
    client.SendRaw(Http2Frame(NGHTTP2_PING, 0, 0, "12345678"));
    EXPECT_TRUE(harness.Serves(client));
  }
  EXPECT_EQ(client.frames[NGHTTP2_PING], 10U);
}

TEST(Http2Connection, LimitsStreams) {
  PortHarness harness({.max_streams = 1});
  Http2Client& client = harness.Connect({.acknowledges = false});
  EXPECT_EQ(client.settings[NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS], 1U);
  const int first = client.Open(GrpcHead(kEchoPath));
  EXPECT_EQ(harness.Await(client, client.Open(GrpcHead(kEchoPath))), "reset 7");
  client.Cancel(first);
  EXPECT_TRUE(harness.Serves(client));
}

TEST(Http2Connection, ReadsNoFasterThanTheClientTakesRejections) {
  constexpr int kRequests = 300'000;
  constexpr std::size_t kRequestBytes = 10;
  PortHarness harness({.max_streams = 1});
  Http2Client& client = harness.Connect({.acknowledges = false});
  client.Open(GrpcHead(kManualPath));
  harness.Run();
  for (int i = 0; i < kRequests; ++i)
    client.SendRaw(Http2Frame(NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS, 3 + 2 * i, "\x82"));
  std::size_t most_pending = 0;
  do {
    while (client.Flush() || harness.StepServer()) {
    }
    const std::size_t sent = kRequests - client.socket.unsent.size() / kRequestBytes;
    most_pending = std::max(most_pending, sent - client.frames[NGHTTP2_RST_STREAM]);
  } while (client.Receive(8000));
  EXPECT_LT(most_pending, 50'000U);  // The socket's buffers hold about 35,000.
  // Later versions of nghttp2 may disconnect such a client.
  EXPECT_TRUE(client.frames[NGHTTP2_RST_STREAM] == kRequests || client.socket.ended);
}

TEST(Http2Connection, ClosesWithoutSettingsInTime) {
  PortHarness harness;
  Http2Client& other = harness.Connect();
  Http2Client& client = harness.Connect({.sends_preface = false, .acknowledges = false});
  client.SendRaw(NGHTTP2_CLIENT_MAGIC);
  harness.Tick(std::chrono::minutes(1));
  EXPECT_FALSE(client.socket.ended);
  harness.Tick(std::chrono::minutes(30));
  EXPECT_TRUE(client.socket.ended);
  EXPECT_TRUE(harness.Serves(other));
}

TEST(Http2Connection, ClosesWhenAnIdleClientIgnoresAPing) {
  PortHarness harness;
  Http2Client& other = harness.Connect();
  const Http2Client& client = harness.Connect({.acknowledges = false});
  harness.Tick(std::chrono::minutes(120));
  EXPECT_FALSE(client.socket.ended);
  harness.Tick(std::chrono::minutes(121));
  EXPECT_TRUE(client.socket.ended);
  EXPECT_TRUE(harness.Serves(other));
}

TEST(Http2Connection, GoawayServesWhatWasSentBeforeItsAcknowledgement) {
  PortHarness harness;
  Http2Client& client = harness.Connect();
  client.options.acknowledges = false;
  harness.server.HoldOutput();
  const int held = client.Request(GrpcHead(kEchoPath), GrpcMessage("held"));
  EXPECT_EQ(harness.Await(client, held), "open");

  harness.server.SendGoaway();
  harness.StepServer();
  while (client.goaways.empty()) ASSERT_TRUE(client.Receive(1));
  EXPECT_EQ(client.goaways[0].last_stream, 0x7fffffffU);
  EXPECT_EQ(client.Outcome(held), "open");
  EXPECT_EQ(client.last_ping, "");
  EXPECT_EQ(harness.Await(client, held), "0");

  const int in_flight = client.Open(GrpcHead(kEchoPath));
  client.SendRaw(Http2Frame(NGHTTP2_PING, NGHTTP2_FLAG_ACK, 0, client.last_ping));
  // The client may retry this one elsewhere, so it must not run here.
  client.Request(GrpcHead(kEchoPath), GrpcMessage("late"));
  harness.Run();
  ASSERT_EQ(client.goaways.size(), 2U);
  EXPECT_EQ(client.goaways[1].last_stream, static_cast<std::uint32_t>(in_flight));
  EXPECT_EQ(client.goaways[1].code, NGHTTP2_NO_ERROR);
  EXPECT_EQ(harness.calls.size(), 2U);
  EXPECT_FALSE(client.socket.ended);

  client.End(in_flight);
  EXPECT_EQ(harness.Await(client, in_flight), "0");
  EXPECT_TRUE(client.socket.ended);
}

TEST(Http2Connection, LingerSendsWhatIsReadyAndCancelsTheRest) {
  PortHarness harness;
  Http2Client& client = harness.Connect();
  const int ready = client.Open(GrpcHead(kManualPath));
  client.Open(GrpcHead(kManualPath));
  harness.Run();
  harness.calls.at(0).Finish();
  harness.server.Linger();
  EXPECT_EQ(harness.Await(client, ready), "0");
  EXPECT_TRUE(harness.calls.at(1).cancelled);
  EXPECT_EQ(client.goaways.at(0).last_stream, 3U);
  EXPECT_TRUE(client.socket.ended);
}

}  // namespace
}  // namespace cairn::kv::api
