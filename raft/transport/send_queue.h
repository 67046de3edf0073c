#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "raft/replica/ports.h"

namespace cairn::raft {

// A bounded FIFO queue of messages for one peer. A heartbeat, heartbeat reply or acknowledgement replaces a
// queued one that it supersedes, so a slow peer gets the newest instead of a backlog. Not thread-safe.
class SendQueue {
 public:
  // Sizes come from EstimateBytes(). Messages without payloads have a reserve above `max_bytes`, so that bulk
  // data cannot block elections and heartbeats.
  explicit SendQueue(std::size_t max_bytes) : max_bytes_(max_bytes) {}

  enum class Pushed : std::uint8_t { kAdded, kReplaced, kFull };

  // Moves from `message` unless the result is kFull.
  Pushed Push(PeerMessage& message);

  // The oldest messages, as many as fit into `max_bytes`, at least one.
  std::vector<PeerMessage> Take(std::size_t max_bytes);

  std::vector<PeerMessage> TakeAll();

  [[nodiscard]] bool empty() const { return items_.empty(); }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  // Whether the queue has drained enough to end an overflow.
  [[nodiscard]] bool below_low_water() const { return bytes_ <= max_bytes_ / 2; }

 private:
  struct Item {
    PeerMessage message;
    std::size_t bytes;
  };
  // The message kinds that can be superseded.
  enum Kind : std::uint8_t { kHeartbeat, kHeartbeatReply, kAcknowledgement, kKinds };

  static std::optional<Kind> KindOf(const PeerMessage& message);
  // Whether nothing is lost if `newer` arrives without `older` of the same kind.
  static bool Supersedes(Kind kind, const PeerMessage& newer, const PeerMessage& older);
  PeerMessage PopFront();

  const std::size_t max_bytes_;
  std::deque<Item> items_;
  std::size_t bytes_ = 0;  // Sum over items_.
  std::uint64_t popped_ = 0;
  // Absolute position of the newest message of each kind; still queued if >= popped_.
  std::array<std::optional<std::uint64_t>, kKinds> newest_;
};

}  // namespace cairn::raft
