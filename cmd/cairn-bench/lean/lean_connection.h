#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <endian.h>
#include <google/protobuf/message_lite.h>
#include <nghttp2/nghttp2.h>
#include <poll.h>

#include <chrono>
#include <cstdint>
#include <cstring>
#include <memory>
#include <string>
#include <string_view>

#include "cmd/cairn-bench/operation/operation.h"
#include "kv/client/endpoint.h"
#include "kv/tls/openssl.h"
#include "raft/base/status.h"
#include "raft/base/unique_fd.h"

namespace cairn::bench {

// A client's connection, with or without TLS. Only Dial() blocks. After an error it is unusable.
class DialledSocket {
 public:
  // Verifies the server as the client library does.
  static absl::StatusOr<DialledSocket> Dial(const kv::client::Endpoint& endpoint, Clock::time_point deadline);

  // Passes on some of what has arrived. The descriptor stays readable if there is more.
  absl::Status Read(absl::FunctionRef<absl::Status(std::string_view)> take);
  // Keeps what the kernel does not take for the next call. `bytes` may be empty.
  absl::Status Write(std::string_view bytes);

  [[nodiscard]] bool blocked() const { return !unsent_.empty(); }
  [[nodiscard]] int descriptor() const { return socket_.get(); }

 private:
  absl::Status StartTls(const kv::client::Endpoint& endpoint, Clock::time_point deadline);

  UniqueFd socket_;
  kv::tls::Owned<SSL> session_;  // On memory buffers, so that many records take one system call.
  std::string unsent_;
};

// A gRPC call with one request message. It can be started again once it has ended.
class LeanCall {
 public:
  virtual ~LeanCall() = default;

  virtual absl::Status OnMessage(std::string_view message) = 0;  // An error ends the call.
  virtual void OnEnd(const absl::Status& status) = 0;

 private:
  friend class LeanConnection;

  absl::Status Receive(std::string_view bytes);
  [[nodiscard]] absl::Status Result(std::uint32_t http2_error) const;

  bool stays_open_ = false;
  std::string request_;
  std::size_t request_sent_ = 0;
  std::string partial_;  // The start of the next message.
  std::string grpc_status_;
  std::string grpc_message_;
  absl::Status rejected_;  // By this side.
};

// An HTTP/2 connection for gRPC calls, which its owner polls. It does not reconnect: after an error, its
// calls never end. Not thread-safe.
class LeanConnection {
 public:
  // Returns when the server has sent its settings. `timeout` is also the deadline that unary calls carry.
  static absl::StatusOr<std::unique_ptr<LeanConnection>> Open(const kv::client::Endpoint& endpoint,
                                                              std::chrono::milliseconds timeout);

  enum class Kind : bool { kUnary, kStream };
  // `method` and `call` must stay valid until the call ends. May be called from a call's callbacks.
  void Start(LeanCall& call, Kind kind, std::string_view method,
             const google::protobuf::MessageLite& request);

  absl::Status Send();
  [[nodiscard]] pollfd awaited() const;  // After Send().
  absl::Status Receive();

  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] Clock::time_point last_call_ended() const { return last_call_ended_; }

 private:
  LeanConnection(const kv::client::Endpoint& endpoint, std::chrono::milliseconds timeout,
                 DialledSocket socket);

  static void SetCallbacks(nghttp2_session_callbacks* callbacks);
  static ssize_t ReadRequest(nghttp2_session* session, std::int32_t id, std::uint8_t* buffer,
                             std::size_t limit, std::uint32_t* flags, nghttp2_data_source* source,
                             void* connection);
  absl::Status AwaitSettings(Clock::time_point deadline);
  void Check(ssize_t result);

  const std::string name_;
  const std::string_view scheme_;
  const std::string authority_;
  const std::string timeout_;
  DialledSocket socket_;
  std::unique_ptr<nghttp2_session, decltype(&nghttp2_session_del)> session_{nullptr, &nghttp2_session_del};
  std::string output_;
  Clock::time_point last_call_ended_;  // To within one Receive().
  Clock::time_point received_at_;
  bool has_settings_ = false;
  absl::Status failure_;
};

inline constexpr std::size_t kPrefixBytes = 5;  // A flag for compression, and the length.

// Passes the complete gRPC messages in `received` to `on_message`, and leaves the start of the next one.
template <class OnMessage>
absl::Status SplitMessages(std::string& received, const OnMessage& on_message) {
  constexpr std::size_t kMaxMessageBytes = 256 << 20;
  std::string_view rest = received;
  while (rest.size() >= kPrefixBytes) {
    std::uint32_t size = 0;
    std::memcpy(&size, &rest[1], sizeof size);
    size = be32toh(size);
    if (rest[0] != 0 || size > kMaxMessageBytes)
      return absl::InternalError("the response is compressed, too large or not gRPC");
    if (rest.size() - kPrefixBytes < size) break;
    CAIRN_RETURN_IF_ERROR(on_message(rest.substr(kPrefixBytes, size)));
    rest.remove_prefix(kPrefixBytes + size);
  }
  received.erase(0, received.size() - rest.size());
  return absl::OkStatus();
}

}  // namespace cairn::bench
