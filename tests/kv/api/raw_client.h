#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "raft/base/unique_fd.h"

namespace cairn::kv::api {

// A TCP connection to loopback without any protocol, for clients that behave badly. Every wait ends after ten
// seconds, with what was seen.
class RawClient {
 public:
  explicit RawClient(std::uint16_t port);

  void Send(std::string_view bytes);
  // Reads until `wanted` appears, the peer closes, or the time is over; returns everything read so far.
  std::string ReadUntil(std::string_view wanted);
  // Reads HTTP/2 frames up to the end of the first stream, and returns its fields as "name: value" lines.
  std::string ReadFields();
  void ClearReceived() { seen_.clear(); }
  // Reads so many bytes, and forgets them. False if the peer closed before, or the time is over.
  bool Discard(std::size_t bytes);
  // Whether the peer closed the connection in time.
  bool AwaitClose();
  void HalfClose();

 private:
  bool ReadSome();  // False: closed or out of time.

  UniqueFd socket_;
  std::string seen_;
  bool closed_ = false;
};

// The bytes of a new HTTP/2 connection with one gRPC call. A client that sends nothing more never extends its
// flow-control window, so it receives at most 65,535 bytes.
std::string Http2Call(const std::string& path, const std::string& message);
// The beginning of a connection, and the headers of a call on stream `stream` (odd, below 128) whose message
// may follow. With `wide`, the client takes as much as the server will send.
std::string Http2Preface(bool wide = false);
std::string Http2SettingsAck();  // Confirms the server's settings.
std::string Http2Headers(int stream, const std::string& path,
                         const std::vector<std::pair<std::string, std::string>>& metadata = {});
std::string Http2Message(int stream, const std::string& message);  // Also half-closes.
std::string Http2End(int stream);                                  // Without a message.
std::string Http2Ping(const std::string& bytes);                   // Eight bytes, echoed by the ack.

// Sends one HTTP/1.1 request with Connection: close and returns the whole response.
std::string HttpGet(std::uint16_t port, const std::string& target, const std::string& method = "GET");
// The same with a body.
std::string HttpPost(std::uint16_t port, const std::string& target, const std::string& body,
                     const std::string& headers = "");
// The body and the status of such a response.
std::string BodyOf(const std::string& response);
int StatusOf(const std::string& response);

}  // namespace cairn::kv::api
