#include <gtest/gtest.h>

#include "kv/api/port/http2/http2_session.h"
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

TEST(Http2FlowControl, ClientThatIgnoresTheWindowLosesItsCall) {
  PortHarness harness;
  Http2Client& client = harness.Connect();
  const int id = client.Request(GrpcHead(kManualPath), RandomPayload(1'500'000));
  client.streams[id].credit = 1 << 30;
  harness.Run();
  EXPECT_TRUE(harness.calls.at(0).cancelled);
  EXPECT_EQ(harness.port.memory_used, 0U);
}

TEST(Http2FlowControl, LargeMessagesWaitInTheClientWhileTheShareIsUsed) {
  PortHarness harness({.memory_bytes = 4 << 20});
  Http2Client& client = harness.Connect();
  const std::uint32_t full_window = client.settings[NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE];
  const std::string body = GrpcMessage(RandomPayload(600'000));
  for (int i = 0; i < 4; ++i) client.Request(GrpcHead(kManualPath), body);
  harness.Run();
  for (FakeCall& call : harness.calls) call.Read();
  harness.Run();
  EXPECT_EQ(std::ranges::count_if(harness.calls, [](const FakeCall& call) { return call.messages.empty(); }),
            3);
  EXPECT_EQ(client.settings[NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE], Http2Session::kSmallWindow);

  const int later = client.Request(GrpcHead(kEchoPath), body);
  EXPECT_TRUE(harness.Serves(client));
  EXPECT_EQ(body.size() - client.streams[later].unsent.size(), Http2Session::kSmallWindow);
  Http2Client& other = harness.Connect();
  EXPECT_EQ(harness.Await(other, other.Request(GrpcHead(kEchoPath), body)), "0");

  for (FakeCall& call : harness.calls) call.Echo();
  for (const auto& [id, stream] : client.streams) EXPECT_EQ(harness.Await(client, id), "0");
  harness.Tick(std::chrono::minutes(1));
  EXPECT_EQ(client.settings[NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE], full_window);
}

// A proxy may hold back the granted message until it has forwarded another.
TEST(Http2FlowControl, AStalledGrantDoesNotBlockItsConnection) {
  PortHarness harness({.memory_bytes = 4 << 20});
  Http2Client& client = harness.Connect();
  client.Send(client.Open(GrpcHead(kEchoPath)), '\0' + BigEndian32(600'000));
  const int second = client.Request(GrpcHead(kEchoPath), GrpcMessage(RandomPayload(600'000)));
  harness.Run();
  ASSERT_FALSE(client.streams[second].unsent.empty());
  for (int i = 0; i < 10; ++i) harness.Tick(std::chrono::seconds(1));
  EXPECT_EQ(harness.Await(client, second), "0");
}

TEST(Http2FlowControl, IdleStreamContinuesAfterItsWindowTurnsNegative) {
  PortHarness harness({.memory_bytes = 4 << 20});
  Http2Client& client = harness.Connect();
  const int idle = client.Open(GrpcHead(kEchoPath));
  client.Send(idle, GrpcMessage(RandomPayload(10'000)));
  for (int i = 0; i < 4; ++i) client.Send(client.Open(GrpcHead(kEchoPath)), '\0' + BigEndian32(600'000));
  harness.Run();
  ASSERT_EQ(client.settings[NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE], Http2Session::kSmallWindow);
  client.Send(idle, GrpcMessage("more"));
  client.End(idle);
  EXPECT_EQ(harness.Await(client, idle), "0");
}

TEST(Http2FlowControl, StalledUploadDelaysOthersForOnePeriod) {
  PortHarness harness({.memory_bytes = 4 << 20});
  Http2Client& stalled = harness.Connect();
  stalled.Send(stalled.Open(GrpcHead(kEchoPath)), '\0' + BigEndian32(1 << 20));
  Http2Client& client = harness.Connect();
  const int id = client.Request(GrpcHead(kEchoPath), GrpcMessage(RandomPayload(600'000)));
  harness.Tick(GrantQueue::kArrivalPeriod);
  EXPECT_EQ(client.Outcome(id), "0");
}

TEST(Http2FlowControl, BudgetRejectsStreamsOfTheLargeConnectionOnly) {
  PortHarness harness({.memory_bytes = 1 << 20});
  Http2Client& other = harness.Connect();
  Http2Client& client = harness.Connect();
  for (int i = 0; i < 2000; ++i) client.Open(GrpcHead(kManualPath));
  EXPECT_EQ(harness.Await(client, client.Open(GrpcHead(kEchoPath))), "reset 7");
  EXPECT_LT(harness.port.memory_used, 1'100'000U);
  EXPECT_EQ(harness.Await(other, other.Request(GrpcHead(kEchoPath), GrpcMessage(RandomPayload(200'000)))),
            "0");
}

TEST(Http2FlowControl, BudgetBoundsUnreadInput) {
  PortHarness harness({.memory_bytes = 1 << 20});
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

}  // namespace
}  // namespace cairn::kv::api
