#pragma once

#include <nghttp2/nghttp2.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tests/kv/api/port/net/socket_pair.h"

namespace cairn::kv::api {

using HeaderList = std::vector<std::pair<std::string, std::string>>;

std::string BigEndian32(std::size_t value);
std::string Http2Frame(int type, int flags, int stream, std::string_view payload = "");
std::string HeaderFrames(int stream, const HeaderList& fields);
HeaderList GrpcHead(const std::string& path, const HeaderList& metadata = {});
std::string GrpcMessage(std::string_view bytes, char flags = 0);

// An HTTP/2 client that obeys flow control, and otherwise sends whatever its test asks for.
class Http2Client {
 public:
  struct Options {
    std::size_t window = 1 << 20;  // Of each response.
    std::size_t frame_bytes = 16000;
    std::size_t padding = 0;
    bool sends_preface = true;
    bool acknowledges = true;  // SETTINGS and PING.
    bool reads = true;
    bool serves_http = true;  // Its listener does.
  };
  struct Stream {
    std::string unsent;
    bool end_is_due = false;
    std::int64_t credit = 0;  // The send window, less the initial one.

    std::map<std::string, std::string> fields;  // Of the head and the trailers.
    std::string body;
    bool ended = false;
    std::optional<std::uint32_t> reset;  // By either side.
  };
  struct Goaway {
    std::uint32_t last_stream;
    std::uint32_t code;
    std::string text;
  };

  explicit Http2Client(const Options& with_options);

  // These only queue.
  int Open(const HeaderList& head);
  int Request(const HeaderList& head, std::string_view body);
  void Send(int id, std::string_view bytes) { streams[id].unsent += bytes; }
  void End(int id) { streams[id].end_is_due = true; }
  void Cancel(int id);
  void SendRaw(std::string_view bytes) { socket.unsent += bytes; }

  // Each moves at most `limit` bytes, and returns whether it moved any.
  bool Flush(std::size_t limit = SocketPair::kBufferBytes);
  bool Receive(std::size_t limit = SocketPair::kBufferBytes);

  // "0", "CODE: TEXT", "HTTP STATUS", "reset CODE" or "open".
  std::string Outcome(int id);

  Options options;
  SocketPair socket;
  std::map<int, Stream> streams;
  std::map<int, std::uint32_t> settings = {{NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, 65535}};  // The server's.
  std::map<int, std::size_t> frames;  // How many of each type have arrived.
  std::vector<Goaway> goaways;
  std::string last_ping;

 private:
  bool QueueData(int id, Stream& stream);
  void OnConnectionFrame(int type, std::string_view payload);
  void OnStreamFrame(int type, int flags, int id, std::string_view payload);
  void DecodeFields(std::string_view block, Stream& stream);

  std::unique_ptr<nghttp2_hd_inflater, decltype(&nghttp2_hd_inflate_del)> inflater_{nullptr,
                                                                                    &nghttp2_hd_inflate_del};
  std::int64_t connection_window_ = 65535;
  int next_id_ = 1;
};

}  // namespace cairn::kv::api
