#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>

#include "kv/api/port/http/http_exchange.h"
#include "kv/api/port/http/http_server_options.h"

namespace cairn::kv::api {

// Owns the open connections and closes some when their number or their buffers exceed a limit. Used on the
// server's thread only. Internal to kv/api/port/http.
class HttpConnectionTable {
 public:
  class Connection {
   public:
    virtual ~Connection() = default;
    virtual void Close() = 0;  // Must call Remove().
    virtual void OnDrain() {}  // Must not close at once.
    [[nodiscard]] virtual bool is_finishing_response() const = 0;
    // Whether closing now could fail a request that makes progress.
    [[nodiscard]] virtual bool IsBusy(std::chrono::steady_clock::time_point idle_since) const = 0;
  };

  enum class Group : std::uint8_t {
    kIdle,  // No request in flight: evicted first.
    kBusy,
    kTakenOver,  // Bounded by the handler: neither counted nor evicted.
  };
  struct Entry {
    std::shared_ptr<Connection> connection;  // Shared with its pending Asio operations.
    Group group = Group::kIdle;
    std::size_t buffered_bytes = 0;
  };
  using Position = std::list<Entry>::iterator;  // Valid until Remove().

  HttpConnectionTable(std::size_t max_connections, std::size_t max_buffered_bytes)
      : max_connections_(max_connections), max_buffered_bytes_(max_buffered_bytes) {}

  // Both may close other connections, never the given one.
  Position Insert(std::shared_ptr<Connection> connection);
  void Update(Position position, Group group, std::size_t buffered_bytes);

  void Remove(Position position);
  void CloseAll();
  void DrainIdle();

  [[nodiscard]] bool IsFull() const;
  [[nodiscard]] bool IsAnyFinishingResponse() const;
  [[nodiscard]] bool IsAnyBusy(std::chrono::steady_clock::time_point idle_since) const;

 private:
  std::list<Entry>& Of(Group group) { return groups_[static_cast<std::size_t>(group)]; }
  [[nodiscard]] const std::list<Entry>& Of(Group group) const {
    return groups_[static_cast<std::size_t>(group)];
  }
  bool MaybeCloseLargestExcept(const Entry& exempt);

  const std::size_t max_connections_;
  const std::size_t max_buffered_bytes_;
  std::array<std::list<Entry>, 3> groups_;  // Each in the order in which its entries joined it.
  std::size_t buffered_bytes_ = 0;          // Invariant: the sum over all entries.
};

// Common to the connections of one HttpServer; outlives them. Only the server's thread uses `table`.
// Internal to kv/api/port/http.
struct HttpShared {
  const HttpServerOptions options;
  const HttpHandler handler;
  EventLoop loop = {};
  HttpConnectionTable table{options.max_connections, options.max_buffered_bytes};
  HttpBodyBudget bodies{options.max_all_bodies_bytes};
  bool draining = false;  // Each response closes its connection.
};

}  // namespace cairn::kv::api
