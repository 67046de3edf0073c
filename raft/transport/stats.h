#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <optional>
#include <vector>

#include "raft/base/types.h"
#include "raft/transport/frame.h"

namespace cairn::raft {

// Round-trip times: bucket i counts those of at most 100 µs · 2^i, the last bucket the rest.
struct RoundTripHistogram {
  static constexpr std::size_t kBuckets = 17;
  static constexpr std::chrono::microseconds kFirstBound{100};

  std::array<std::uint64_t, kBuckets> counts{};  // Not cumulative.
  std::uint64_t sum_microseconds = 0;
};

// Traffic counters for one peer, since SetPeers() added it.
struct PeerStats {
  NodeId id;
  bool connected = false;  // A stream has completed its handshake.
  std::uint64_t bytes_sent = 0;
  std::uint64_t bytes_received = 0;
  std::uint64_t frames_sent = 0;
  std::uint64_t frames_received = 0;
  std::uint64_t messages_sent = 0;
  std::uint64_t messages_received = 0;
  std::uint64_t messages_dropped = 0;  // Not sent: no stream, or a full queue.
  std::uint64_t streams_opened = 0;
  std::uint64_t streams_broken = 0;
  std::uint64_t streams_rejected = 0;  // By us or by the peer.
  std::uint64_t queue_bytes = 0;       // A gauge.
  RoundTripHistogram round_trip;
  RunId run = {};  // Of the process at the other end, while it is connected.
};

struct SnapshotStats {
  std::uint64_t sent = 0;
  std::uint64_t send_failures = 0;  // Abandoned transfers.
  std::uint64_t send_resumes = 0;   // Transfers resumed after an interruption.
  std::uint64_t received = 0;
  std::uint64_t bytes_sent = 0;
  std::uint64_t bytes_received = 0;
};

struct TransportStats {
  std::vector<PeerStats> peers;  // In order of id.
  SnapshotStats snapshots;
  std::uint64_t handshakes_rejected = 0;  // Incoming streams rejected in the handshake.
};

// Measures a stream's round-trip time with pings piggybacked on regular frames. Thread-safe.
class RoundTripMeter {
 public:
  using Clock = std::chrono::steady_clock;

  // Adds a periodic ping and any pending pong to an outgoing frame.
  void OnSend(Frame& frame, Clock::time_point now);

  // Processes the ping and pong of an incoming frame. Returns the round trip, if it completes one.
  std::optional<Clock::duration> OnReceive(const Frame& frame, Clock::time_point now);

  // Discards outstanding pings when the stream is replaced.
  void Restart();

  [[nodiscard]] RoundTripHistogram histogram() const;

 private:
  void Count(std::uint64_t microseconds) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  mutable absl::Mutex mu_;
  std::optional<Clock::time_point> last_ping_ ABSL_GUARDED_BY(mu_);
  std::optional<std::uint64_t> outstanding_ ABSL_GUARDED_BY(mu_);  // The local ping that awaits its pong.
  std::optional<std::uint64_t> peer_ping_ ABSL_GUARDED_BY(mu_);    // The peer's ping, to be echoed.
  Clock::time_point peer_ping_at_ ABSL_GUARDED_BY(mu_);
  RoundTripHistogram histogram_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::raft
