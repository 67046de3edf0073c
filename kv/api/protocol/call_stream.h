#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "kv/api/protocol/methods.h"
#include "kv/limits/shared_limit.h"
#include "kv/model/command.h"
#include "kv/model/message_writer.h"
#include "raft/replica/fairness/flow.h"

namespace cairn::kv::api {

// The unparsed session metadata (proto/cairn/session.proto).
struct SessionMetadata {
  std::string session;
  std::string sequence;
  std::string acknowledged;

  // Parses the session ID and sequence; empty if none was sent or the method only reads. InvalidArgument if
  // they are malformed or the method cannot run in a session: ignoring them would break exactly-once.
  [[nodiscard]] absl::StatusOr<SessionSequence> SequenceFor(const Method& method) const;
};

// The metadata that a client sends with a call.
struct ClientMetadata {
  // Ignores the names that the server does not use. As in etcd, the first value of each of its names counts:
  // a service may forward its own caller's metadata after it.
  void Set(std::string_view name, std::string_view text);

  bool require_leader = false;
  std::string api_version;
  std::string token;
  std::string traceparent;
  std::string user_agent;
  std::optional<std::string> snapshot_format;
  std::optional<std::string> snapshot_consistency;
  SessionMetadata session;
  bool has_leader_field = false;
  bool has_token_field = false;  // The token field takes precedence over `authorization`.
};

std::string_view WithoutBearer(std::string_view token);

// What the calls of one connection share. Used on their poller's thread only.
struct ClientConnection {
  // Connections with the same address and `identity` are one flow.
  static std::shared_ptr<ClientConnection> Make(std::string address, const void* identity = nullptr);

  // Returns the flow of an authenticated call, and keeps it in `last_flow`.
  raft::Flow FlowOf(std::string_view user);
  [[nodiscard]] Holder HolderOf(std::string_view user) const {
    return {.user = user, .address = address, .connection = last_flow.connection};
  }

  std::string address;
  bool is_own_client = false;              // cairn's, without an HTTP/2 proxy between.
  bool should_reconnect = false;           // Behind a TCP balancer, that leads to another member.
  std::optional<std::string> certificate;  // The user that the verified certificate names, if there is one.
  // As in etcd, a certificate then identifies no user: a browser would present it for any site's requests.
  bool is_gateway = false;
  std::string last_user;  // For calls that are rejected before they are authenticated.
  raft::Flow last_flow;   // For calls that wait before they are authenticated.
};

// What is known about a call before its first message, whichever transport carries it.
struct CallContext {
  const Method* method = nullptr;
  std::shared_ptr<ClientConnection> connection = nullptr;
  ClientMetadata metadata = {};
  std::chrono::steady_clock::time_point deadline = std::chrono::steady_clock::time_point::max();
  std::string path = {};  // On the peer port, in place of `method`.
};

// Carries the messages of one call: a gRPC stream, a JSON request or a WebSocket. Its transport owns it. Used
// on one thread, and no method calls the handler before it returns.
class CallStream {
 public:
  class Handler {
   public:
    // One of these three follows each Read(), unless the stream closes first.
    virtual void OnMessage(const Bytes& message) = 0;
    virtual void OnHalfClosed() = 0;
    virtual void OnBadMessage(const absl::Status& reason) = 0;

    virtual void OnWritten() = 0;  // The next Write() may start.
    // The last event, after which the stream is gone. `cancelled`: the final status was not sent.
    virtual void OnClosed(bool cancelled) = 0;

   protected:
    ~Handler() = default;
  };

  virtual void Read() = 0;
  virtual void Write(EncodedMessage message) = 0;
  virtual void Finish(const absl::Status& status) = 0;  // After the messages written. At most once.
  virtual void Cancel() = 0;                            // Drops what is unsent, and closes.

 protected:
  ~CallStream() = default;
};

// Where a transport delivers its calls.
class CallReceiver {
 public:
  // May use `stream` at once. The handler lives until its OnClosed().
  virtual CallStream::Handler& BeginCall(CallStream& stream, CallContext&& context) = 0;

 protected:
  ~CallReceiver() = default;
};

}  // namespace cairn::kv::api
