#pragma once

#include <absl/status/statusor.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <vector>

namespace cairn::kv {

namespace api {
struct Backend;
}

// The client port: etcd's gRPC services and a few HTTP paths (docs/from-etcd/compatibility.md).
//
// Threads: one accepts connections, one serves HTTP/1.1, one the JSON gateway, and ApiOptions::pollers serve
// HTTP/2. A request that waits for Raft blocks no thread. Also calls Hub::Tick() every 100 ms.
//
// Shutdown order: Drain(), stop the Group (which completes all outstanding requests), Shutdown() (which sends
// those responses), destroy the ApiServer, then the Backend, then its dependencies.
class ApiServer {
 public:
  // Binds and serves. Unavailable with the address and the reason if an address cannot be bound.
  static absl::StatusOr<std::unique_ptr<ApiServer>> Start(api::Backend& backend);

  // Drains without waiting and shuts down, if not done yet. Waits until the Group has completed every
  // request.
  virtual ~ApiServer() = default;

  // The ports bound, in the order of ApiOptions::listen.
  [[nodiscard]] virtual std::vector<std::uint16_t> ports() const = 0;

  // The same for ApiOptions::listen_probes.
  [[nodiscard]] virtual std::vector<std::uint16_t> probe_ports() const = 0;

  // Stops accepting connections, ends endless streams with "server stopped" and sends GOAWAY; /health and
  // /readyz return 503. Returns when no request is pending and the transfers have finished, or at `deadline`.
  // Like Shutdown(), must not run on a thread of the server.
  virtual void Drain(std::chrono::steady_clock::time_point deadline) = 0;

  // Waits briefly for responses in flight, then closes all connections. REQUIRES: Drain().
  virtual void Shutdown() = 0;
};

}  // namespace cairn::kv
