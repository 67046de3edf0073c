#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>

#include "kv/limits/shared_limit.h"
#include "kv/store/response/spill_files.h"

namespace cairn::kv::api {

class HttpServer;

// What the HTTP/2 connections of all loops share; outlives them. Thread-safe.
struct Http2Port {
  // The peer port has only gRPC, passes on every method, takes no compression, and has large, fixed windows.
  [[nodiscard]] bool is_for_peers() const { return http == nullptr; }

  HttpServer* const http;  // Gets the requests that are not gRPC. Null on the peer port.
  SpillFiles& files;
  RejectionRecord& rejections;  // For lack of memory.
  const std::size_t loops = 1;
  const std::size_t max_message_bytes = 2 << 20;
  const std::uint32_t max_streams = 65536;  // Of one connection.
  // For open streams and their buffered input. Beyond it, connections above the average get no more. Buffers
  // move to `files` at half of it.
  const std::size_t memory_bytes = std::size_t{1} << 30;
  const std::chrono::milliseconds ping_interval_min = std::chrono::seconds(5);
  // A client that is silent for the first is pinged, and has the second to respond.
  const std::chrono::milliseconds keepalive_interval = std::chrono::hours(2);
  const std::chrono::milliseconds keepalive_timeout = std::chrono::seconds(20);
  const std::chrono::milliseconds settings_timeout = std::chrono::seconds(10);

  std::atomic<std::size_t> memory_used{0};  // Updated once in a connection's turn.
  std::atomic<std::size_t> connections{0};
};

}  // namespace cairn::kv::api
