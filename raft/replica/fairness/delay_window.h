#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "raft/replica/cluster_clock.h"

namespace cairn::raft {

// Limits the cost in flight behind a fair queue, where nothing can overtake. The size adapts so that latency
// stays near a target: twice the latency without a backlog, plus an allowed delay. A slow disk or a distant
// peer thus gets a larger window, not a lower rate. Not thread-safe.
class DelayWindow {
 public:
  // Work that was started together.
  struct Sample {
    std::size_t cost = 0;
    std::size_t ahead = 0;  // The cost in flight before its last item.
    MonotonicTime began = {};
    std::optional<MonotonicTime> committed = {};  // If that precedes its completion.
  };

  static constexpr std::size_t kInitialSize = 8 << 20;

  explicit DelayWindow(std::size_t min_size) : min_size_(min_size) {}

  void Completed(const Sample& sample, MonotonicTime now, std::uint64_t allowed_delay_ms);
  void Reset() { *this = DelayWindow(min_size_); }

  // An item may start while less than this is in flight.
  [[nodiscard]] std::size_t size() const { return size_; }

 private:
  // Returns the new estimate.
  double UpdateBase(const Sample& sample, double latency, std::size_t floor, MonotonicTime now);

  std::size_t min_size_;
  std::size_t size_ = kInitialSize;
  std::optional<double> base_ms_;  // The latency without a backlog.
  MonotonicTime base_updated_;
};

}  // namespace cairn::raft
