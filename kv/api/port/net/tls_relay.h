#pragma once

#include <memory>
#include <thread>

#include "kv/api/port/net/socket.h"

namespace cairn::kv::api {

// Relays TLS connections to socket pairs, for the gRPC library on the peer port (ADR 21). Its thread buffers
// one read in each direction, so backpressure passes through.
class TlsRelay {
 public:
  TlsRelay();
  ~TlsRelay();  // Closes all connections.

  // Returns the server's end, or an invalid one without a free descriptor. Thread-safe.
  UniqueFd Add(std::unique_ptr<Socket> client);

 private:
  EventLoop loop_;  // Its pending waits own the connections.
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace cairn::kv::api
