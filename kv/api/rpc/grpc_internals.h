#pragma once

#include <grpc/grpc.h>

#include <span>

namespace cairn::kv::api {

// The two internal functions of gRPC that the server uses, each with a fallback. See ADR 25.

struct CallOperations {
  grpc_call* call = nullptr;  // A server-side call.
  std::span<const grpc_op> operations;
  void* tag = nullptr;
};

// Whether StartTogether() makes one write per connection, rather than one per call.
[[nodiscard]] bool CanCoalesceWrites();
// grpc_call_start_batch() for each.
void StartTogether(std::span<const CallOperations> calls);

// Sends a GOAWAY on every connection. Unlike a shutdown, it goes on accepting the calls that a client sent
// before it read the GOAWAY. False if this gRPC cannot do that.
[[nodiscard]] bool TrySendGoaways(grpc_server* server);

}  // namespace cairn::kv::api
