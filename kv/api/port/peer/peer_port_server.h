#pragma once

#include <absl/status/statusor.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "kv/api/port/net/acceptor.h"
#include "raft/transport/grpc/incoming_call.h"

namespace cairn::kv::api {

// Accepts the gRPC calls of the peer port. It has its own thread, so that clients cannot delay a heartbeat.
class PeerPortServer {
 public:
  struct Options {
    Acceptor::Options acceptor;
    std::size_t max_message_bytes = 0;
    // A silent connection with a call is pinged after the first, and closed after both. So a stream is
    // reopened soon after a partition heals, instead of at TCP's next retransmission.
    std::chrono::milliseconds keepalive_interval{2000};
    std::chrono::milliseconds keepalive_timeout{3000};
    // Takes the call, or returns its status. Runs on the server's thread.
    std::function<absl::Status(std::shared_ptr<raft::IncomingCall>)> accept;
  };

  // Unavailable if an address cannot be bound.
  static absl::StatusOr<std::unique_ptr<PeerPortServer>> Start(Options options);
  virtual ~PeerPortServer() = default;  // Calls Close(). REQUIRES: no call is used afterwards.

  // Closes the listeners and then the connections. Afterwards `accept` is not called, and the operations of
  // earlier calls fail. Idempotent.
  virtual void Close() = 0;
  [[nodiscard]] virtual const std::vector<std::uint16_t>& ports() const = 0;
};

}  // namespace cairn::kv::api
