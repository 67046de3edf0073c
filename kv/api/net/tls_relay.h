#pragma once

#include <absl/status/statusor.h>

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>

#include "kv/api/net/first_bytes.h"
#include "kv/api/net/listen_address.h"
#include "raft/base/unique_fd.h"

namespace cairn::kv::api {

// Terminates TLS, so that the servers behind it see plain sockets (docs/adr/0021-tls-termination.md). One
// thread runs the handshakes, and another relays the established connections.
class TlsRelay {
 public:
  struct Options {
    std::size_t max_half_open;  // Connections not yet delivered; beyond it the oldest is closed.
    std::chrono::milliseconds half_open_timeout;
    int max_descriptor;
  };
  // On the handshake thread, with a non-blocking socket; must not block.
  using Deliver = std::function<void(const ListenAddress& listener, Protocol protocol, UniqueFd socket,
                                     std::string first_bytes)>;

  static absl::StatusOr<std::unique_ptr<TlsRelay>> Start(const Options& options, Deliver deliver);
  // Waits for the end of Drain() if that was called, else closes all connections at once.
  virtual ~TlsRelay() = default;

  // Thread-safe. `listener` outlives the relay.
  virtual void Add(const ListenAddress& listener, UniqueFd socket) = 0;
  // Starts flushing and closing all connections, until `deadline` at the latest. One thread at a time.
  virtual void Drain(std::chrono::steady_clock::time_point deadline) = 0;
};

}  // namespace cairn::kv::api
