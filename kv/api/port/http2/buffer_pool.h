#pragma once

#include <absl/functional/function_ref.h>

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <optional>

#include "kv/api/protocol/methods.h"
#include "kv/limits/shared_limit.h"
#include "kv/store/response/spill_files.h"

namespace cairn::kv::api {

// Bounds the memory of the requests that are arriving and the responses that are unread, on one loop. Beyond
// the limit, those that have waited longest move to temporary files. So no stream's window depends on another
// stream, and a client that pauses loses nothing. One thread.
class BufferPool {
 public:
  // A stream with less takes about as much for its own state.
  static constexpr std::size_t kSmallBytes = 4 << 10;

  class Stream {
   public:
    // As in StreamBuffer, for the bytes that the pool counts.
    virtual void ForEachMemoryPiece(absl::FunctionRef<void(Bytes&)> visit) = 0;
    [[nodiscard]] virtual const void* connection() const = 0;
    virtual void RecountBuffers() = 0;  // Calls Count().
    virtual void OnEvicted() = 0;       // There is no space for its buffers: it must close.

   protected:
    ~Stream() = default;

   private:
    friend class BufferPool;

    std::size_t counted_ = 0;
    int ticks_ = 0;
    std::list<Stream*>::iterator position_;  // While counted_ > 0.
  };

  BufferPool(std::size_t limit, SpillFiles& files) : limit_(limit), files_(files) {}

  void Count(Stream& stream, std::size_t memory_bytes);  // With 0 before the stream is destroyed.
  [[nodiscard]] bool MayReserve(std::size_t bytes) const { return used_ + bytes <= limit_ / 2; }

  [[nodiscard]] bool CanSpill();
  void SpillIfFull();
  void Tick();

 private:
  [[nodiscard]] bool SpillOldest();
  void EvictFromHeaviest();

  const std::size_t limit_;
  SpillFiles& files_;
  std::list<Stream*> streams_;     // The oldest first.
  std::size_t used_ = 0;           // Invariant: the sum of their counted_.
  std::optional<bool> can_spill_;  // Kept until the next tick.
};

class HttpServer;

// What the HTTP/2 connections of all loops share; outlives them. Thread-safe.
struct Http2Port {
  // The peer port has only gRPC, passes on every method, takes no compression, and has large, fixed windows.
  [[nodiscard]] bool is_for_peers() const { return http == nullptr; }

  HttpServer* const http;            // Gets the requests that are not gRPC. Null on the peer port.
  const MethodTable* const methods;  // Likewise.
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
  // Whether new connections must wait for their handshake, because this member does not serve yet. A gRPC
  // balancer then uses the other members (docs/internals/api.md).
  std::function<bool()> holds_handshakes = [] { return false; };

  std::atomic<std::size_t> memory_used{0};  // Updated once in a connection's turn.
  std::atomic<std::size_t> connections{0};
};

}  // namespace cairn::kv::api
