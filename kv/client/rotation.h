#pragma once

#include <chrono>
#include <cstdint>

#include "kv/client/health_memory.h"
#include "kv/client/retry.h"

namespace cairn::kv::client {

// Picks the endpoint and time for a stream's next attempt. It fails over round-robin at once, and backs off
// only after all endpoints have failed. Reads no clock; not thread-safe.
class Rotation {
 public:
  // REQUIRES: first < endpoints.
  Rotation(std::size_t endpoints, std::size_t first, SteadyTime now, std::uint64_t seed);

  // The endpoint of the open stream, or else of the next one.
  std::size_t endpoint() const { return endpoint_; }
  // Only meaningful while no stream is open.
  SteadyTime open_at() const { return open_at_; }
  // The connect timeout for an endpoint that was recently unreachable.
  std::chrono::milliseconds patience() const { return patience_; }

  // Resets the backoff once the stream works.
  void Succeeded();
  // The stream broke, or could not be opened.
  void Failed(SteadyTime now);

 private:
  static constexpr std::chrono::milliseconds kFirstPatience{50};
  static constexpr std::chrono::milliseconds kLastPatience{800};

  const std::size_t endpoints_;
  std::size_t endpoint_;   // Invariant: endpoint_ < endpoints_.
  std::size_t tried_ = 0;  // Endpoints that failed since the last success.
  std::chrono::milliseconds patience_ = kFirstPatience;
  SteadyTime open_at_;
  Backoff backoff_;
};

// Decides how long a stream may be silent before it is replaced. Reads no clock; not thread-safe.
//
// One silent member is a reason to fail over. If streams to most members are silent in a row, the cluster is
// slow: resending would add to its load, and no stream would last until its response. The limit then rises.
// It delays a failover too, so it falls as soon as the cluster has recovered. A slow cluster responds in
// bursts, so a quick response alone does not show that. The last slow one, which was awaited for over half of
// the usual limit, must also be at least that limit ago.
class SilenceLimit {
 public:
  // A `raised` limit below `usual` has no effect.
  SilenceLimit(std::size_t endpoints, std::chrono::milliseconds usual, std::chrono::milliseconds raised);

  std::chrono::milliseconds get() const { return is_raised_ ? raised_ : usual_; }
  [[nodiscard]] bool is_raised() const { return get() > usual_; }

  // The client begins to await a response.
  void Await(SteadyTime now);
  // A stream was open for the whole limit without a response.
  void Exceeded();
  // A response arrived, which the client had awaited since `since`.
  void Responded(SteadyTime since, SteadyTime now);

 private:
  const std::size_t endpoints_;
  const std::chrono::milliseconds usual_;
  const std::chrono::milliseconds raised_;
  std::size_t silent_streams_ = 0;  // Since the last response.
  bool is_raised_ = false;
  bool last_was_quick_ = false;
  SteadyTime last_slow_response_;
};

}  // namespace cairn::kv::client
