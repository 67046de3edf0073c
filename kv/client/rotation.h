#pragma once

#include <chrono>
#include <cstdint>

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

}  // namespace cairn::kv::client
