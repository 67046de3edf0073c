// Fuzzes the frames of a WebSocket whose handler echoes.
#include "tests/fuzz/target.h"
#include "tests/kv/api/port/http/websocket_harness.h"

namespace cairn::fuzz {
namespace {

bool RunWebSocket(std::string_view bytes) {
  kv::api::WebSocketHarness harness;
  const std::size_t cut = bytes.size() % 7;
  harness.Upgrade(std::string(bytes.substr(0, cut)));
  harness.Echo();
  harness.Run(bytes.substr(cut));
  ::shutdown(harness.socket.client.get(), SHUT_WR);
  harness.Run();
  CAIRN_ASSERT(harness.socket.ended, "the connection outlives its client");
  CAIRN_ASSERT(harness.disconnects <= 1, "{} disconnects", harness.disconnects);
  return harness.messages > 0;
}

std::vector<std::string> WebSocketSeeds() {
  using kv::api::WebSocketFrame;
  return {WebSocketFrame(0x81, "{}") + WebSocketFrame(0x82, std::string(200, 'a')) + WebSocketFrame(0x81, ""),
          WebSocketFrame(0x01, "on") + WebSocketFrame(0x89, "ping") + WebSocketFrame(0x80, "e"),
          WebSocketFrame(0x81, "end") + WebSocketFrame(0x81, "late") + WebSocketFrame(0x88, ""),
          WebSocketFrame(0x81, "end") + WebSocketFrame(0x89, "ping") + WebSocketFrame(0x88, ""),
          WebSocketFrame(0x81, "end") + WebSocketFrame(0x89, "ping") + WebSocketFrame(0x89, "ping") + "junk",
          WebSocketFrame(0x81, "one") + WebSocketFrame(0x88, "\x03\xe8")};
}

}  // namespace

extern const Target kWebSocket = {"websocket", RunWebSocket, WebSocketSeeds};

}  // namespace cairn::fuzz
