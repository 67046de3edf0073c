#pragma once

#include <absl/functional/any_invocable.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>
#include <utility>
#include <vector>

namespace cairn::kv::api {

// Sizes a connection's receive window to twice the link's bandwidth-delay product, which it measures with
// pings, as grpc-go does. A smaller window wastes a distant link. A larger one lets uploads queue up ahead of
// the same client's lease renewals. It never shrinks. Not thread-safe.
class ConnectionWindow {
 public:
  using Clock = std::chrono::steady_clock;
  static constexpr std::size_t kInitialBytes = 65535;  // RFC 9113 §6.9.2.
  static constexpr std::size_t kMaxBytes = 16 << 20;

  struct Update {
    std::size_t increment = 0;  // Of a WINDOW_UPDATE; 0: none is due.
    bool ping = false;          // Goes before it.
  };

  // Starts at the largest size, with few updates: a peer has one stream, which nothing has to overtake.
  static ConnectionWindow ForPeer();

  // `unreturned`: the bytes of DATA frames since the last update. `streams`: those that are open.
  Update OnReceived(std::size_t unreturned, std::size_t streams, Clock::time_point now);
  void OnPingResponse(std::size_t unreturned, Clock::time_point now);

  [[nodiscard]] std::size_t size() const { return size_; }

 private:
  // Some clients give each update to one stream, so a small request waits for one update per upload.
  std::size_t max_unreturned_ = 64 << 10;
  std::size_t size_ = kInitialBytes;
  std::size_t announced_ = kInitialBytes;
  std::optional<Clock::time_point> ping_sent_;
  std::size_t returned_since_ping_ = 0;
  Clock::duration shortest_round_trip_ = Clock::duration::max();
};

// Holds back a connection's large requests while enough of them are being
// served. They then take no place in the member's queues. Outlives its entries. One thread.
class DeliveryQueue {
 public:
  // The request of one stream.
  class Entry {
   public:
    // `on_admitted` must not call this queue.
    Entry(DeliveryQueue& queue, absl::AnyInvocable<void()> on_admitted)
        : queue_(queue), on_admitted_(std::move(on_admitted)) {}
    ~Entry() { Release(); }
    Entry(const Entry&) = delete;
    Entry& operator=(const Entry&) = delete;

    // If false, ask again after `on_admitted`. If true, the request counts with `bytes` until Release().
    bool TryAdmit(std::size_t bytes);
    void Release();

   private:
    friend class DeliveryQueue;
    enum class State : std::uint8_t { kIdle, kWaiting, kAdmitted };

    DeliveryQueue& queue_;
    absl::AnyInvocable<void()> on_admitted_;
    State state_ = State::kIdle;
    std::size_t bytes_ = 0;
    std::list<Entry*>::iterator position_;  // While the entry waits.
  };

  explicit DeliveryQueue(std::size_t limit) : limit_(limit) {}  // One request may exceed it.

 private:
  void AdmitWaiting();

  const std::size_t limit_;
  std::size_t admitted_bytes_ = 0;
  std::list<Entry*> waiting_;  // Invariant: empty while admitted_bytes_ < limit_.
};

// Divides a connection's DATA frames into rounds, in each of which every stream with output sends some.
// nghttp2 puts a new stream before all that have sent a frame, so on a full connection a steady supply of
// small responses would starve watches, lease renewals and large responses. Not thread-safe.
class SendRounds {
 public:
  struct Share {              // Of one stream.
    std::uint64_t round = 0;  // 0: the stream is new.
    std::size_t bytes = 0;
  };

  // Whether the stream may send a frame of `bytes` now. If not, Next() returns it.
  [[nodiscard]] bool Admit(std::int32_t stream, Share& share, std::size_t bytes) {
    const bool is_late = share.round == 0 && ++new_streams_ > kNewStreams;
    if (share.round != round_) share = {.round = round_};
    if (is_late || share.bytes >= kStreamBytes) {
      waiting_.push_back(stream);
      return false;
    }
    share.bytes += bytes;
    return true;
  }

  // Call when no other stream has anything to send. Returns those that waited for the new round.
  [[nodiscard]] std::vector<std::int32_t> Next() {
    ++round_;
    new_streams_ = 0;
    return std::exchange(waiting_, {});
  }

 private:
  // The limits of one round.
  static constexpr std::size_t kNewStreams = 128;
  static constexpr std::size_t kStreamBytes = 64 << 10;

  std::uint64_t round_ = 1;
  std::size_t new_streams_ = 0;
  std::vector<std::int32_t> waiting_;
};

}  // namespace cairn::kv::api
