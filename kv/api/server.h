#pragma once

#include <absl/status/statusor.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <vector>

#include "kv/api/backend/dependencies.h"
#include "kv/api/backend/options.h"

namespace grpc {
class CompletionQueue;
}

namespace cairn::kv {

namespace api {
class Diagnostics;
}

// The client port: etcd's gRPC services and a few HTTP/1.1 paths on the same sockets. docs/compatibility.md
// lists what it answers.
//
// Threads: one accepts connections and reads their first bytes, one serves HTTP, one the JSON gateway,
// ApiOptions::pollers serve gRPC; gRPC adds a few of its own. Nothing waits inside a thread: a request that
// waits for Raft is an object. Also calls Hub::Tick() every 100 ms.
//
// Order at the end of a node: Drain(), stop the Group (which answers everything outstanding), Shutdown()
// (which sends those answers), destroy the ApiServer, destroy the rest.
class ApiServer {
 public:
  // Binds and serves. Unavailable with the address and the reason if an address cannot be bound.
  static absl::StatusOr<std::unique_ptr<ApiServer>> Start(ApiOptions options, ApiDependencies dependencies);

  // As Drain() without patience and Shutdown(), if they were not called. Waits until the Group has answered
  // every request that was handed to it.
  virtual ~ApiServer() = default;

  // The ports bound, in the order of ApiOptions::listen.
  [[nodiscard]] virtual std::vector<std::uint16_t> ports() const = 0;

  // Of ApiOptions::listen_probes.
  [[nodiscard]] virtual std::vector<std::uint16_t> probe_ports() const = 0;

  // Served by a thread that clients keep busy, until the destructor: for what else the process does with
  // gRPC. Every tag is a raft::CompletionTag, which must not block.
  [[nodiscard]] virtual grpc::CompletionQueue& queue() = 0;

  [[nodiscard]] virtual api::Diagnostics& diagnostics() = 0;

  // Stops accepting connections, ends streams with "server stopped", and tells the clients to go elsewhere
  // with what they ask next; /health and /readyz say 503. Returns when all requests are answered, or at
  // `deadline`. A client that waits for an answer all the time sees no error; one that was idle may, for a
  // request that it sent before it read what it was told. From any thread but the server's own, as
  // Shutdown().
  virtual void Drain(std::chrono::steady_clock::time_point deadline) = 0;

  // Gives the answers that are on their way a moment to leave, and closes all connections. REQUIRES: Drain().
  virtual void Shutdown() = 0;
};

}  // namespace cairn::kv
