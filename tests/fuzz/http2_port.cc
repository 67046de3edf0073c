// Fuzzes an HTTP/2 connection as a whole, and gRPC's framing alone. PortHarness asserts the order of events,
// valid response fields, the absence of busy loops, and that a disconnect releases everything.
#include "cmd/cairn-bench/lean/lean_connection.h"
#include "kv/api/port/http/gzip.h"
#include "kv/api/port/http2/grpc_framing.h"
#include "tests/fuzz/target.h"
#include "tests/kv/api/port/http2/port_harness.h"

namespace cairn::fuzz {
namespace {

namespace api = kv::api;

// The first byte selects the client's window, a tick, a GOAWAY and the port; the second, where they cut the
// frames.
bool RunHttp2Port(std::string_view bytes) {
  constexpr std::size_t kLimit = 100'000;
  static const auto http = std::make_shared<api::FakeHttp>();
  if (bytes.size() < 2) return false;
  const char mode = bytes[0];
  const std::string_view frames = bytes.substr(2);
  const std::size_t cut = frames.size() * static_cast<std::uint8_t>(bytes[1]) / 255;
  api::PortHarness harness(
      {.max_message_bytes = kLimit, .max_streams = 8, .memory_bytes = 32 << 10, .for_peers = (mode & 8) != 0},
      http);
  api::Http2Client& client = harness.Connect({.window = 0});
  client.options.acknowledges = false;  // It would write into the middle of a frame.
  if ((mode & 1) == 0)
    client.SendRaw(
        api::Http2Frame(NGHTTP2_SETTINGS, 0, 0, std::string("\0\4", 2) + api::BigEndian32(1 << 20)));
  client.SendRaw(frames.substr(0, cut));
  harness.Run();
  if ((mode & 2) != 0) harness.server.Tick(api::EventLoop::Clock::now() + std::chrono::minutes(2));
  if ((mode & 4) != 0) harness.server.SendGoaway();
  for (api::FakeCall& call : harness.calls) call.Echo();
  client.SendRaw(frames.substr(cut));
  harness.Run();
  for (const api::FakeCall& call : harness.calls) {
    for (const std::string& message : call.messages)
      CAIRN_ASSERT(message.size() <= kLimit, "{} bytes", message.size());
  }
  return client.frames[NGHTTP2_HEADERS] > 0;
}

std::vector<std::string> Http2PortSeeds() {
  using api::GrpcMessage;
  using api::Http2Frame;
  const auto request = [](int id, const api::HeaderList& head, const std::string& body,
                          int flags = NGHTTP2_FLAG_END_STREAM) {
    return api::HeaderFrames(id, head) + Http2Frame(NGHTTP2_DATA, flags, id, body);
  };
  const api::HeaderList echo = api::GrpcHead(api::kEchoPath);
  const std::string large = '\0' + api::BigEndian32(9000);
  return {
      "0a" + request(1, echo, GrpcMessage("one") + GrpcMessage("")) +
          Http2Frame(NGHTTP2_PING, 0, 0, "12345678"),
      "0a" + request(1, api::GrpcHead(api::kEchoPath, {{"grpc-encoding", "gzip"}}),
                     GrpcMessage(api::Gzip(std::string(70'000, 'a')), 1)),
      "1a" + request(1, echo, "\2" + GrpcMessage("padded") + "pp", NGHTTP2_FLAG_PADDED) +
          Http2Frame(NGHTTP2_WINDOW_UPDATE, 0, 1, api::BigEndian32(7)),
      "2\xff" + request(1, api::GrpcHead(api::kManualPath, {{"grpc-timeout", "1S"}}), GrpcMessage("late")),
      "0\xe8" + request(1, echo, large, 0) + request(3, echo, large, 0) + request(5, echo, large, 0) +
          Http2Frame(NGHTTP2_DATA, 0, 5, std::string(30, 'a')) +
          Http2Frame(NGHTTP2_SETTINGS, NGHTTP2_FLAG_ACK, 0) +
          Http2Frame(NGHTTP2_RST_STREAM, 0, 1, api::BigEndian32(8)) +
          Http2Frame(NGHTTP2_DATA, NGHTTP2_FLAG_END_STREAM, 3),
      "4a" + request(1, echo, "") + Http2Frame(NGHTTP2_PING, NGHTTP2_FLAG_ACK, 0, "shutdown") +
          request(3, echo, ""),
      "0a" + request(1,
                     {{":method", "POST"},
                      {":scheme", "http"},
                      {":path", "/stream"},
                      {"content-length", "2"},
                      {"expect", "100-continue"}},
                     "{}"),
      "0a" + request(1, {{":method", "HEAD"}, {":scheme", "http"}, {":path", "/a?b=%63"}}, "") +
          request(3, {{":method", "GET"}, {":scheme", "http"}, {":path", "/watch"}}, "")};
}

// The bytes serve as a timeout, a status text, a gzip file and a stream of messages.
void CheckLeanFraming(std::string_view bytes) {
  std::string rest;
  std::string joined;
  const auto join = [&joined](std::string_view message) {
    joined.append(api::MessagePrefix(message.size())).append(message);
    return absl::OkStatus();
  };
  for (const std::string_view part : {bytes.substr(0, bytes.size() / 2), bytes.substr(bytes.size() / 2)}) {
    if (!bench::SplitMessages(rest.append(part), join).ok()) return;
  }
  CAIRN_ASSERT(joined + rest == bytes, "the messages differ from their stream");
}

bool RunGrpcFraming(std::string_view bytes) {
  CheckLeanFraming(bytes);
  const auto timeout = api::ParseGrpcTimeout(bytes);
  if (timeout) CAIRN_ASSERT(timeout->count() >= 0, "the timeout overflows");

  const std::string text = api::EncodeGrpcMessage(bytes);
  CAIRN_ASSERT(nghttp2_check_header_value_rfc9113(reinterpret_cast<const std::uint8_t*>(text.data()),
                                                  text.size()) != 0,
               "not a field value: {}", text);

  const absl::StatusOr<std::string> unpacked = api::Gunzip(bytes, 20'000);
  if (unpacked.ok() && !unpacked->empty())
    CAIRN_ASSERT(!api::Gunzip(bytes, unpacked->size() - 1).ok(), "the limit is not exact");

  api::StreamBuffer input;
  api::MessageReader reader(input);
  std::string taken;
  const std::size_t step = 1 + bytes.size() % 13;
  for (std::size_t at = 0; at < bytes.size(); at += step) {
    input.Append(bytes.substr(at, step));
    while (reader.missing() == 0) {
      const auto flags = static_cast<char>(reader.prefix().value().flags);
      taken += api::GrpcMessage(reader.Take().view, flags);
    }
  }
  CAIRN_ASSERT(taken == bytes.substr(0, bytes.size() - input.size()), "the messages differ from the input");
  return timeout || unpacked.ok() || !taken.empty();
}

std::vector<std::string> GrpcFramingSeeds() {
  return {"99999999H", "250m", api::Gzip("one") + api::Gzip(std::string(19'000, 'a')),
          api::GrpcMessage("one") + api::GrpcMessage("", 1) + api::GrpcMessage(api::RandomPayload(300))};
}

}  // namespace

extern const Target kHttp2Port = {"http2_port", RunHttp2Port, Http2PortSeeds};
extern const Target kGrpcFraming = {"grpc_framing", RunGrpcFraming, GrpcFramingSeeds};

}  // namespace cairn::fuzz
