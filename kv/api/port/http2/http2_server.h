#pragma once

#include <memory>
#include <vector>

#include "kv/api/port/http2/buffer_pool.h"
#include "kv/api/port/net/socket.h"
#include "kv/api/protocol/call_stream.h"

namespace cairn::kv::api {

class Http2Connection;
struct Http2Loop;

// The HTTP/2 connections of one event loop. gRPC calls go to `receiver`, all other requests to the port's
// HttpServer. Used on the loop's thread, whose owner calls RunTurns() and Tick().
class Http2Server {
 public:
  Http2Server(Http2Port& port, EventLoop& events, CallReceiver& receiver);
  ~Http2Server();  // Closes all connections, and runs the loop until they are released.

  void Add(AcceptedConnection accepted);

  [[nodiscard]] bool has_turns() const;
  [[nodiscard]] bool holds_handshakes() const;  // Only Tick() releases them.
  void RunTurns();  // At most one for each connection, so that the loop finds new input in between.
  void Tick(EventLoop::Clock::time_point now);

  // The steps of a shutdown, in order. A client that waits for its responses sends nothing, so it reads the
  // GOAWAY before it chooses a connection for its next request.
  void HoldOutput();
  void SendGoaway();
  [[nodiscard]] bool IsAnyBusy(EventLoop::Clock::time_point idle_since) const;
  void Linger();
  void CloseAll();

 private:
  void CloseIdleHttpConnections(EventLoop::Clock::time_point now);

  const std::unique_ptr<Http2Loop> loop_;
  std::vector<std::shared_ptr<Http2Connection>> connections_;  // Closed ones stay until the next tick.
};

}  // namespace cairn::kv::api
