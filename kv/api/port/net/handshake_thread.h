#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>

#include "kv/api/port/net/first_bytes.h"
#include "kv/api/port/net/listen_address.h"
#include "kv/api/port/net/socket.h"

namespace cairn::kv::api {

// Runs TLS handshakes. One costs as much CPU time as hundreds of requests, and anyone can start one, so they
// stay off the threads of established connections.
class HandshakeThread {
 public:
  struct Options {
    std::size_t max_half_open;  // Connections not yet delivered; beyond it the oldest is closed.
    std::chrono::milliseconds half_open_timeout;
  };
  // Called on the thread; must not block.
  using Deliver =
      std::function<void(const ListenAddress& listener, DetectedProtocol protocol, AcceptedConnection)>;

  static std::unique_ptr<HandshakeThread> Start(const Options& options, Deliver deliver);
  virtual ~HandshakeThread() = default;  // Closes the connections not yet delivered.

  // Thread-safe. `listener` outlives this object.
  virtual void Add(const ListenAddress& listener, UniqueFd socket) = 0;
  [[nodiscard]] virtual bool has_connections() const = 0;  // Thread-safe.
};

}  // namespace cairn::kv::api
