// The first tests follow gRPC's doc/interop-test-descriptions.md, with its sizes.
#include <gtest/gtest.h>

#include "kv/api/port/http/gzip.h"
#include "tests/kv/api/port/http2/port_harness.h"

namespace cairn::kv::api {
namespace {

class GrpcStreamTest : public ::testing::Test {
 protected:
  std::string Call(std::string_view body, const HeaderList& metadata = {}, const char* path = kEchoPath) {
    id_ = client_.Request(GrpcHead(path, metadata), body);
    return Outcome();
  }
  FakeCall& Open(const char* path, const HeaderList& metadata = {}) {
    id_ = client_.Open(GrpcHead(path, metadata));
    harness_.Run();
    return harness_.calls.at(harness_.calls.size() - 1);
  }
  std::string Outcome() { return harness_.Await(client_, id_); }
  Http2Client::Stream& response() { return client_.streams[id_]; }
  void TearDown() override {
    EXPECT_TRUE(harness_.Serves(client_));
    EXPECT_EQ(harness_.port.memory_used, 0U);
  }

  const HeaderList gzip_ = {{"grpc-encoding", "gzip"}};
  PortHarness harness_{{.max_message_bytes = 300'000}};
  Http2Client& client_ = harness_.Connect();
  int id_ = 0;
};

TEST_F(GrpcStreamTest, EmptyUnary) {
  ASSERT_EQ(Call(GrpcMessage("")), "0");
  EXPECT_EQ(response().body, GrpcMessage(""));
  EXPECT_EQ(response().fields[":status"], "200");
  EXPECT_EQ(response().fields["content-type"], "application/grpc");
  EXPECT_FALSE(response().reset);
  EXPECT_FALSE(harness_.calls[0].cancelled);
}

TEST_F(GrpcStreamTest, LargeUnary) {
  Call(GrpcMessage(RandomPayload(271828)), {}, kManualPath);
  FakeCall& call = harness_.calls.at(0);
  call.Read();
  harness_.Run();
  EXPECT_TRUE(call.messages.at(0) == RandomPayload(271828));
  call.Write(RandomPayload(314159));
  call.Finish();
  EXPECT_EQ(Outcome(), "0");
  EXPECT_TRUE(response().body == GrpcMessage(RandomPayload(314159)));
}

TEST_F(GrpcStreamTest, ClientAndServerStreaming) {
  std::string body;
  for (const std::size_t size : {27182, 8, 1828, 45904}) body += GrpcMessage(RandomPayload(size));
  ASSERT_EQ(Call(body), "0");
  EXPECT_EQ(harness_.calls[0].messages.size(), 4U);
  EXPECT_TRUE(response().body == body);
}

TEST_F(GrpcStreamTest, PingPong) {
  Open(kEchoPath);
  for (const std::size_t size : {31415, 9, 2653, 58979}) {
    client_.Send(id_, GrpcMessage(RandomPayload(size)));
    EXPECT_EQ(Outcome(), "open");
    EXPECT_TRUE(std::exchange(response().body, "") == GrpcMessage(RandomPayload(size)));
  }
  client_.End(id_);
  EXPECT_EQ(Outcome(), "0");
}

TEST_F(GrpcStreamTest, EmptyStreamGetsOnlyTrailers) {
  EXPECT_EQ(Call(""), "0");
  EXPECT_EQ(client_.frames[NGHTTP2_HEADERS], 1U);
  EXPECT_EQ(client_.frames[NGHTTP2_DATA], 0U);
}

TEST_F(GrpcStreamTest, CancelAfterBeginOrAfterFirstResponse) {
  for (const std::string& sent : {std::string(), GrpcMessage(RandomPayload(27182))}) {
    const FakeCall& call = Open(kEchoPath);
    client_.Send(id_, sent);
    harness_.Run();
    EXPECT_TRUE(response().body == sent);
    client_.Cancel(id_);
    harness_.Run();
    EXPECT_TRUE(call.cancelled);
    EXPECT_FALSE(call.input_end);
  }
}

TEST_F(GrpcStreamTest, TimeoutOnSleepingServer) {
  const FakeCall& first = Open(kManualPath, {{"grpc-timeout", "10M"}});
  FakeCall& second = Open(kManualPath, {{"grpc-timeout", "1H"}});
  second.Write("early");
  harness_.Tick(std::chrono::minutes(10));
  EXPECT_EQ(client_.Outcome(1), "4: Deadline Exceeded");
  EXPECT_TRUE(first.cancelled);
  EXPECT_EQ(Outcome(), "open");
  harness_.Tick(std::chrono::hours(1));
  EXPECT_EQ(Outcome(), "4: Deadline Exceeded");
  EXPECT_TRUE(second.cancelled);
}

TEST_F(GrpcStreamTest, StatusCodeAndMessageFollowTheResponses) {
  FakeCall& call = Open(kManualPath);
  call.Write("first");
  call.Finish(absl::UnknownError("test status message"));
  EXPECT_EQ(Outcome(), "2: test status message");
  EXPECT_EQ(response().body, GrpcMessage("first"));
  EXPECT_EQ(response().reset, 0U) << "the client must stop sending";
  EXPECT_FALSE(call.cancelled);
}

TEST_F(GrpcStreamTest, SpecialStatusMessage) {
  Open(kManualPath).Finish(absl::UnknownError("\t\nwhitespace\r\nBMP \u263A and non-BMP \U0001F608\t\n"));
  EXPECT_EQ(Outcome(), "2: %09%0Awhitespace%0D%0ABMP %E2%98%BA and non-BMP %F0%9F%98%88%09%0A");
}

TEST_F(GrpcStreamTest, UnimplementedMethodAndService) {
  for (const char* path : {"/etcdserverpb.KV/Nothing", "/nothing.Service/Put", "/", ""})
    EXPECT_TRUE(Call(GrpcMessage(""), {}, path).starts_with("12: unknown ")) << path;
  EXPECT_TRUE(harness_.calls.empty());
}

TEST_F(GrpcStreamTest, MetadataReachesOnlyItsOwnCall) {
  Call("", {{"token", "secret"}, {"hasleader", "true"}, {"x-grpc-test-echo-trailing-bin", "q6ur"}});
  Call("");
  EXPECT_EQ(harness_.calls.at(0).context.metadata.token, "secret");
  EXPECT_TRUE(harness_.calls.at(0).context.metadata.require_leader);
  EXPECT_EQ(harness_.calls.at(1).context.metadata.token, "");
}

TEST_F(GrpcStreamTest, TheFirstValueOfAFieldCounts) {
  Call("", {{"authorization", "a"},
            {"token", "first"},
            {"token", "second"},
            {"hasleader", "true"},
            {"hasleader", "false"}});
  EXPECT_EQ(harness_.calls.at(0).context.metadata.token, "first");
  EXPECT_TRUE(harness_.calls.at(0).context.metadata.require_leader);
}

TEST_F(GrpcStreamTest, AMalformedHeadBeginsNoCall) {
  for (const HeaderList& fields : std::vector<HeaderList>{{{":path", kManualPath}},
                                                          {{":status", "200"}},
                                                          {{"a", "b"}, {":authority", "late"}},
                                                          {{"Token", "t"}},
                                                          {{"token", "a\r\nb"}},
                                                          {{"connection", "close"}}})
    EXPECT_EQ(Call("", fields), "reset 1") << fields.back().first;
  EXPECT_TRUE(harness_.calls.empty());
  EXPECT_EQ(Call("", {{"te", "trailers, gzip"}, {"token", " spaces "}}), "0") << "etcd accepts these";
}

TEST_F(GrpcStreamTest, ASecondHeadMustEndTheRequest) {
  Open(kEchoPath);
  client_.SendRaw(HeaderFrames(id_, {{"a", "b"}}));
  EXPECT_EQ(Outcome(), "reset 1");
}

TEST_F(GrpcStreamTest, CompressedAndPlainMessagesShareAStream) {
  for (const std::string& text : {std::string(), RandomPayload(271828), std::string(300'000, 'a')}) {
    EXPECT_EQ(Call(GrpcMessage(Gzip(text), 1) + GrpcMessage("plain"), gzip_), "0");
    EXPECT_TRUE(response().body == GrpcMessage(text) + GrpcMessage("plain"));
  }
}

TEST_F(GrpcStreamTest, UnknownEncodingGetsTheKnownOnes) {
  EXPECT_TRUE(Call("", {{"grpc-encoding", "snappy"}}).starts_with("12: "));
  EXPECT_EQ(response().fields["grpc-accept-encoding"], "identity,gzip");
}

TEST_F(GrpcStreamTest, MalformedRequestsDeliverNoMessage) {
  EXPECT_EQ(Call(GrpcMessage("whole").substr(0, 3)), "13: unexpected EOF");
  EXPECT_EQ(Call(GrpcMessage("whole").substr(0, 9)), "13: unexpected EOF");
  EXPECT_EQ(Call(GrpcMessage("a", 2)), "13: grpc: received unexpected payload format 2");
  EXPECT_EQ(Call(GrpcMessage(Gzip("a"), 1)), "13: grpc: compressed flag set with identity or empty encoding");
  EXPECT_TRUE(Call(GrpcMessage("plain", 1), gzip_).starts_with("13: grpc: failed to decompress"));
  EXPECT_EQ(Call(GrpcMessage("a"), {{"grpc-timeout", "soon"}}), "13: malformed grpc-timeout");
  for (const FakeCall& call : harness_.calls) EXPECT_TRUE(call.messages.empty());
}

TEST_F(GrpcStreamTest, LargeMessageIsRejectedByItsPrefix) {
  EXPECT_EQ(Call(GrpcMessage(RandomPayload(300'000))), "0");
  Open(kEchoPath);
  client_.Send(id_, '\0' + BigEndian32(600'001));
  EXPECT_EQ(Outcome(), "8: grpc: received message larger than max (600001 vs. 300000)");
  Open(kEchoPath);
  client_.Send(id_, '\0' + BigEndian32(300'001));
  EXPECT_EQ(Outcome(), "open") << "a slightly larger message is skipped first";
  client_.Send(id_, std::string(300'001, 'x'));
  EXPECT_EQ(Outcome(), "8: grpc: received message larger than max (300001 vs. 300000)");
}

TEST_F(GrpcStreamTest, DecompressedSizeIsLimited) {
  EXPECT_EQ(Call(GrpcMessage(Gzip(std::string(300'001, 'a')), 1), gzip_),
            "8: grpc: received message after decompression larger than max 300000");
}

TEST_F(GrpcStreamTest, LargeHeadFailsOnlyItsCall) {
  EXPECT_EQ(Call("", {{"token", std::string(65'000, 't')}}), "0");
  EXPECT_TRUE(
      Call("", HeaderList(2, {"token", std::string(33'000, 't')})).starts_with("8: grpc: received metadata"));
  EXPECT_EQ(harness_.calls.size(), 1U);
}

TEST_F(GrpcStreamTest, AcceptsAnyAuthority) {
  for (const char* authority : {"#initially=[a:2379;b:2379]", "/run/etcd.sock", "a b", "[::1]:2379", ""})
    EXPECT_EQ(Call("", {{":authority", authority}}), "0") << authority;
}

TEST_F(GrpcStreamTest, PaddingIsDroppedAndItsWindowReturned) {
  client_.options = {.frame_bytes = 3, .padding = 256};  // More than the connection's window in all.
  const std::string body = GrpcMessage(RandomPayload(4000)) + GrpcMessage(RandomPayload(20'000));
  EXPECT_EQ(Call(body), "0");
  EXPECT_TRUE(response().body == body);
}

TEST_F(GrpcStreamTest, HandlerCancelsWithoutAStatus) {
  FakeCall& call = Open(kManualPath);
  call.Write("dropped");
  call.stream->Cancel();
  EXPECT_EQ(Outcome(), "reset 8");
  EXPECT_TRUE(call.cancelled);
}

}  // namespace
}  // namespace cairn::kv::api
