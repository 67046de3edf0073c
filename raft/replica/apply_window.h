#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace cairn::raft {

// Limits the unapplied entries in a leader's log, so that none waits for the applier much longer than
// `wait_ticks`. Excess proposals stay queued, without a log index or timestamp. A long backlog would nearly
// stop cluster time (ClusterClock), and would execute requests that have already timed out.
//
// The size adapts to the applier's recent throughput. Not thread-safe; owned by Replica.
class ApplyWindow {
 public:
  explicit ApplyWindow(std::uint64_t wait_ticks) : wait_ticks_(wait_ticks) {}

  // Never 0, or no entry could show that the applier has recovered.
  [[nodiscard]] std::size_t size() const { return size_; }

  // Records that a backlog of `entries` took `ticks` to apply.
  void RecordLatency(std::size_t entries, std::uint64_t ticks) {
    if (ticks > wait_ticks_) {
      size_ = std::max<std::size_t>(entries * wait_ticks_ / ticks, 1);
    } else if (2 * ticks <= wait_ticks_) {
      size_ = std::min(2 * size_, kUnlimited);
    }
  }

 private:
  static constexpr std::size_t kUnlimited = std::size_t{1} << 32;

  const std::uint64_t wait_ticks_;
  std::size_t size_ = kUnlimited;
};

}  // namespace cairn::raft
