#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>

namespace cairn::kv::api {

// How long the calling thread has waited for a core since it began; zero if the kernel does not report it.
std::chrono::nanoseconds RunQueueDelay();

// The minimum time between the starts of a poller's rounds. Each round costs packets, wake-ups and a Raft
// round trip on all members, so on busy cores fewer and larger rounds serve more requests, sooner. With idle
// cores or few clients, waiting would only add latency, and the interval is zero. Poller thread only.
class RoundInterval {
 public:
  using Duration = std::chrono::nanoseconds;
  static constexpr std::size_t kMinInFlight = 32;
  static constexpr std::chrono::microseconds kMax{2000};

  explicit RoundInterval(Duration (*run_queue_delay)() = &RunQueueDelay)
      : run_queue_delay_(run_queue_delay) {}

  void CountCall(std::size_t in_flight) {
    ++calls_;
    peak_ = std::max(peak_, in_flight);
  }
  void Update(Duration period);  // Derives the interval from the period that has just ended.
  [[nodiscard]] Duration get() const { return interval_; }

 private:
  Duration (*const run_queue_delay_)();
  std::size_t calls_ = 0;
  std::size_t peak_ = 0;
  Duration last_delay_{0};  // Zero if the last period had few calls.
  Duration interval_{0};
};

}  // namespace cairn::kv::api
