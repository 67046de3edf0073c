#include "kv/api/port/http2/flow_control.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "tests/kv/api/port/http2/port_harness.h"

namespace cairn::kv::api {
namespace {

TEST(Http2FlowControl, UnreadStreamGetsOneWindowAndBlocksNoOther) {
  PortHarness harness;
  Http2Client& client = harness.Connect();
  const std::string body = GrpcMessage(RandomPayload(1'500'000));
  const int id = client.Request(GrpcHead(kManualPath), body);
  EXPECT_TRUE(harness.Serves(client));
  EXPECT_EQ(body.size() - client.streams[id].unsent.size(),
            client.settings[NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE]);
  harness.calls.at(0).Echo();
  EXPECT_EQ(harness.Await(client, id), "0");
}

TEST(Http2FlowControl, PeerGetsTheFullLimitAndWindowOnlyAfterItsFirstMessage) {
  PortHarness harness({.max_message_bytes = 8 << 20, .for_peers = true});
  Http2Client& client = harness.Connect();
  const std::string large = GrpcMessage(RandomPayload(5'000'000));
  EXPECT_NE(harness.Await(client, client.Request(GrpcHead("/any/Method"), large)).find("larger than max"),
            std::string::npos);
  const int id = client.Open(GrpcHead("/any/Method"));
  client.Send(id, GrpcMessage("hello"));
  harness.Run();
  EXPECT_GT(client.streams[id].credit, 7 << 20);
  client.Send(id, large);
  client.End(id);
  EXPECT_EQ(harness.Await(client, id), "0");
  EXPECT_TRUE(client.streams[id].body == GrpcMessage("hello") + large);
}

TEST(Http2Peer, IdleConnectionIsClosedOnlyIfItIgnoresAPing) {
  PortHarness harness({.for_peers = true});
  Http2Client& alive = harness.Connect();
  harness.Connect({.acknowledges = false});
  harness.Run();
  for (const int seconds : {40, 80}) {
    EXPECT_EQ(harness.port.connections, 2U);
    harness.Tick(std::chrono::seconds(seconds));
    harness.Run();
  }
  EXPECT_EQ(harness.port.connections, 1U);
  EXPECT_TRUE(harness.Serves(alive));
}

// A sender of release 0.5.0 that reads nothing would ping, and the ping would time out behind its snapshot.
TEST(Http2Peer, ASlowUploadGetsItsWindowBackAtTheNextTick) {
  PortHarness harness({.for_peers = true});
  Http2Client& client = harness.Connect();
  const int id = client.Open(GrpcHead("/any/Method"));
  client.Send(id, GrpcMessage("hello"));
  harness.Run();
  const auto updates_at_a_tick_after = [&](std::string_view bytes) {
    client.Send(id, bytes);
    harness.Run();
    const std::size_t before = client.frames[NGHTTP2_WINDOW_UPDATE];
    harness.Tick(std::chrono::seconds(0));
    return client.frames[NGHTTP2_WINDOW_UPDATE] - before;
  };
  const std::string chunk = GrpcMessage(RandomPayload(256 << 10));
  EXPECT_EQ(updates_at_a_tick_after(chunk.substr(0, 20'000)), 0U);
  EXPECT_EQ(updates_at_a_tick_after(chunk.substr(20'000, 20'000)), 1U);
}

TEST(Http2FlowControl, ClientThatIgnoresTheWindowLosesItsCall) {
  PortHarness harness;
  Http2Client& client = harness.Connect();
  const int id = client.Request(GrpcHead(kManualPath), RandomPayload(1'500'000));
  client.streams[id].credit = 1 << 30;
  harness.Run();
  EXPECT_TRUE(harness.calls.at(0).cancelled);
  EXPECT_EQ(harness.port.memory_used, 0U);
}

TEST(Http2FlowControl, UploadsBeyondTheMemoryArriveWholeAndWaitInFiles) {
  PortHarness harness({.memory_bytes = 4 << 20});
  Http2Client& client = harness.Connect();
  const auto settings = client.settings;
  for (int i = 0; i < 20; ++i) client.Request(GrpcHead(kManualPath), GrpcMessage(RandomPayload(600'000 + i)));
  harness.Run();
  for (FakeCall& call : harness.calls) call.Read();
  harness.Tick(std::chrono::seconds(0));

  for (const auto& [id, stream] : client.streams) EXPECT_TRUE(stream.unsent.empty());
  EXPECT_EQ(client.settings, settings);
  EXPECT_LT(harness.port.memory_used, 3U << 20);
  EXPECT_EQ(std::ranges::count_if(harness.calls, [](const FakeCall& call) { return !call.messages.empty(); }),
            2);
  EXPECT_TRUE(harness.Serves(client));

  for (FakeCall& call : harness.calls) call.Echo();
  for (int i = 0; i < 20; ++i) {
    EXPECT_EQ(harness.Await(client, 2 * i + 1), "0");
    EXPECT_TRUE(client.streams[2 * i + 1].body == GrpcMessage(RandomPayload(600'000 + i)));
  }
}

// A proxy may hold back one message until it has forwarded another.
TEST(Http2FlowControl, StalledUploadsDelayNoOther) {
  PortHarness harness({.memory_bytes = 4 << 20});
  Http2Client& client = harness.Connect();
  for (int i = 0; i < 50; ++i) client.Send(client.Open(GrpcHead(kEchoPath)), '\0' + BigEndian32(600'000));
  EXPECT_EQ(harness.Await(client, client.Request(GrpcHead(kEchoPath), GrpcMessage(RandomPayload(600'000)))),
            "0");
}

TEST(Http2FlowControl, AnUnreadEventOfManyStreamsMovesToAFileOnce) {
  PortHarness harness({.memory_bytes = 4 << 20});
  Http2Client& client = harness.Connect({.window = 0});
  const auto open_window = [&](int id, int bytes) {
    client.SendRaw(Http2Frame(NGHTTP2_WINDOW_UPDATE, 0, id, BigEndian32(bytes)));
  };
  for (int i = 0; i < 20; ++i) open_window(client.Open(GrpcHead(kManualPath)), 1 + 100 * i);
  harness.Run();
  const Bytes event = Bytes::Own(RandomPayload(500'000));
  for (FakeCall& call : harness.calls) {
    call.stream->Write({event});
    call.Finish();
  }
  harness.Run();
  EXPECT_EQ(event.owner.use_count(), 1);
  EXPECT_LT(harness.files.bytes(), 501'000U);

  for (const auto& [id, stream] : client.streams) {
    open_window(id, 1 << 20);
    EXPECT_EQ(harness.Await(client, id), "0");
    EXPECT_TRUE(stream.body == GrpcMessage(event.view));
  }
}

TEST(Http2FlowControl, WithoutDiskSpaceUploadsWaitInTheClient) {
  PortHarness harness({.memory_bytes = 16 << 20, .file_bytes = 0});
  Http2Client& client = harness.Connect();
  for (int i = 0; i < 40; ++i)
    client.Request(GrpcHead("/etcdserverpb.KV/Txn"), GrpcMessage(RandomPayload(600'000)));
  for (const auto& [id, stream] : client.streams) EXPECT_EQ(harness.Await(client, id), "0");
}

TEST(Http2FlowControl, WithoutDiskSpaceTheHeaviestClientLosesItsOldestUnreadResponses) {
  PortHarness harness({.memory_bytes = 1 << 20, .file_bytes = 0});
  Http2Client& light = harness.Connect({.window = 0});
  light.Open(GrpcHead(kManualPath));
  Http2Client& client = harness.Connect({.window = 0});
  for (int i = 0; i < 20; ++i) client.Open(GrpcHead(kManualPath));
  harness.Run();
  for (FakeCall& call : harness.calls) call.Write(RandomPayload(100'000));
  harness.Tick(std::chrono::seconds(0));
  for (int i = 0; i < 20; ++i) EXPECT_EQ(client.Outcome(2 * i + 1), i < 10 ? "reset 2" : "open") << i;
  EXPECT_EQ(harness.rejections.state().rejections, 10U);
  EXPECT_EQ(light.Outcome(1), "open");
}

TEST(Http2FlowControl, BudgetRejectsStreamsOfTheLargeConnectionOnly) {
  PortHarness harness({.memory_bytes = 1 << 20});
  Http2Client& other = harness.Connect();
  Http2Client& client = harness.Connect();
  for (int i = 0; i < 2000; ++i) client.Open(GrpcHead(kManualPath));
  EXPECT_EQ(harness.Await(client, client.Open(GrpcHead(kEchoPath))), "reset 7");
  EXPECT_LT(harness.port.memory_used, 1'100'000U);
  EXPECT_EQ(harness.Await(
                client, client.Request(GrpcHead("/etcdserverpb.Lease/LeaseKeepAlive"), GrpcMessage("renew"))),
            "0");
  EXPECT_EQ(harness.Await(other, other.Request(GrpcHead(kEchoPath), GrpcMessage(RandomPayload(200'000)))),
            "0");
}

TEST(Http2FlowControl, BudgetBoundsUnreadInputWithoutDiskSpace) {
  PortHarness harness({.memory_bytes = 1 << 20, .file_bytes = 0});
  Http2Client& client = harness.Connect();
  const std::string body = GrpcMessage(RandomPayload(60'000));
  for (int i = 0; i < 60; ++i) client.Request(GrpcHead(kManualPath), body);
  harness.Run();
  EXPECT_LT(harness.port.memory_used, 1'200'000U);
  for (FakeCall& call : harness.calls) call.Echo();
  for (const auto& [id, stream] : client.streams) {
    const std::string outcome = harness.Await(client, id);
    EXPECT_EQ(outcome, stream.body == body ? "0" : "2: etcdserver: too many requests");
  }
}

TEST(Http2FlowControl, SmallResponsePassesALargeOne) {
  PortHarness harness;
  Http2Client& client = harness.Connect({.window = 1 << 30});
  client.options.reads = false;
  const int large = client.Open(GrpcHead(kManualPath));
  harness.Run();
  harness.calls.at(0).Write(std::string(4 << 20, 'a'));
  harness.Run();
  const int small = client.Request(GrpcHead(kEchoPath), GrpcMessage("small"));
  harness.Run();
  client.options.reads = true;
  while (!client.streams[small].ended) ASSERT_TRUE(harness.StepServer() || client.Receive());
  EXPECT_LT(client.streams[large].body.size(), 1U << 20);
}

// The connection stays full, because the client begins a call for each response that it has read.
void ExpectProgressBesideSmallResponses(bool window_is_the_limit) {
  constexpr std::size_t kReadBytes = 32 << 10;
  PortHarness harness;
  Http2Client& client = harness.Connect({.sends_preface = !window_is_the_limit, .acknowledges = false});
  if (window_is_the_limit) client.SendRaw(NGHTTP2_CLIENT_MAGIC + Http2Frame(NGHTTP2_SETTINGS, 0, 0));
  const int watch = client.Open(GrpcHead(kManualPath));
  harness.Run();
  harness.calls.at(0).Write("created");
  harness.Run();
  const std::string event = RandomPayload(100'000);
  for (int step = 0; step < 300; ++step) {
    client.options.reads = window_is_the_limit;
    std::erase_if(client.streams, [](const auto& each) { return each.second.ended; });
    while (client.streams.size() < 200) {
      client.Request(GrpcHead(kManualPath), "");
      harness.Run();
      harness.calls.back().Write(std::string(4000, 'a'));
      harness.calls.back().Finish();
    }
    harness.Run();
    if (step == 5) harness.calls.at(0).Write(event);
    client.options.reads = true;
    client.Receive(kReadBytes);
    client.SendRaw(Http2Frame(NGHTTP2_WINDOW_UPDATE, 0, 0, BigEndian32(kReadBytes)));
  }
  EXPECT_EQ(client.streams[watch].body.size(), (GrpcMessage("created") + GrpcMessage(event)).size());
  client.SendRaw(Http2Frame(NGHTTP2_WINDOW_UPDATE, 0, 0, BigEndian32(1 << 20)));
  harness.Run();
  for (const auto& [id, stream] : client.streams) EXPECT_EQ(stream.ended, id != watch) << id;
}

TEST(Http2FlowControl, SmallResponsesThatFillTheSocketStarveNoStream) {
  ExpectProgressBesideSmallResponses(false);
}

TEST(Http2FlowControl, SmallResponsesThatFillTheWindowStarveNoStream) {
  ExpectProgressBesideSmallResponses(true);
}

TEST(Http2FlowControl, WritesWaitForTheClientUntilTheDeadline) {
  PortHarness harness;
  Http2Client& client = harness.Connect({.window = 0});
  const int id = client.Open(GrpcHead(kEchoPath, {{"grpc-timeout", "1S"}}));
  for (int i = 0; i < 500; ++i) client.Send(id, GrpcMessage(RandomPayload(1000)));
  harness.Tick(std::chrono::seconds(1));
  EXPECT_LT(harness.calls.at(0).messages.size(), 100U);
  EXPECT_EQ(client.Outcome(id), "reset 8");
}

TEST(Http2FlowControl, TrailersNeedNoWindow) {
  PortHarness harness;
  Http2Client& client = harness.Connect({.window = 0});
  const int id = client.Open(GrpcHead(kEchoPath));
  client.Send(id, GrpcMessage("12345"));
  client.SendRaw(Http2Frame(NGHTTP2_WINDOW_UPDATE, 0, id, BigEndian32(10)));
  harness.Run();
  client.End(id);
  EXPECT_EQ(harness.Await(client, id), "0");
}

// The window after a client has kept it full for a while.
double WindowOfLink(double bytes_per_second, double round_trip_seconds) {
  ConnectionWindow window;
  ConnectionWindow::Clock::time_point now;
  for (int round = 0; round < 50; ++round) {
    const std::size_t size = window.size();
    const bool ping = window.OnReceived(size, 1, now).ping;
    const std::chrono::duration<double> time(
        std::max(round_trip_seconds, static_cast<double>(size) / bytes_per_second));
    now += std::chrono::duration_cast<std::chrono::nanoseconds>(time);
    if (ping) window.OnPingResponse(0, now);
    EXPECT_GE(window.size(), size);
  }
  return static_cast<double>(window.size());
}

TEST(ConnectionWindow, GrowsToTwiceWhatTheLinkHolds) {
  EXPECT_NEAR(WindowOfLink(10e6, 0.150), 3e6, 1e3);
  EXPECT_NEAR(WindowOfLink(10e6, 0.001), 200e3, 1e3);
  EXPECT_NEAR(WindowOfLink(100e3, 0.001), 131e3, 1e3);
  EXPECT_EQ(WindowOfLink(1e9, 0.150), ConnectionWindow::kMaxBytes);
}

TEST(ConnectionWindow, GrowsWithTheOpenStreamsUpToALimit) {
  ConnectionWindow window;
  EXPECT_EQ(window.OnReceived(65535, 10, {}).increment, 65535U);
  EXPECT_EQ(window.OnReceived(65535, 256, {}).increment, 512U << 10);
  window.OnReceived(100'000, 50'000, {});
  EXPECT_EQ(window.size(), 1U << 20);
}

TEST(ConnectionWindow, ASmallRequestCostsNoFrame) {
  const ConnectionWindow::Update update = ConnectionWindow().OnReceived(1000, 5000, {});
  EXPECT_EQ(update.increment, 0U);
  EXPECT_FALSE(update.ping);
}

}  // namespace
}  // namespace cairn::kv::api
