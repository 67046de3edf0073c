#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>

namespace cairn::raft {

// How much a leader may still append to its log in the current turn (iteration of the replica's loop).
struct LogBudget {
  std::size_t entries = 0;
  // Payload bytes. The last entry may exceed this, or a large one would never be admitted.
  std::size_t bytes = std::numeric_limits<std::size_t>::max();

  [[nodiscard]] bool empty() const { return entries == 0 || bytes == 0; }

  // Deducts one entry. REQUIRES: entries > 0.
  void Take(std::size_t payload_bytes) {
    --entries;
    bytes -= std::min(bytes, payload_bytes);
  }
};

// A token bucket that limits a leader's log growth while a follower or the store's compaction lags. Commits
// wait for neither, so they could not otherwise catch up (docs/internals/raft.md). It limits the rate instead
// of blocking, so a hung follower costs no more than a slow one. Not thread-safe; owned by Replica.
class Throttle {
 public:
  explicit Throttle(std::size_t bytes_per_tick)
      : bytes_per_tick_(static_cast<std::int64_t>(bytes_per_tick)) {}

  void Tick(bool throttling) {
    if (!throttling) return credit_.reset();
    credit_ = std::min(credit_.value_or(0) + bytes_per_tick_, kBurstTicks * bytes_per_tick_);
  }

  [[nodiscard]] bool active() const { return credit_.has_value(); }

  // Combines the limit of `entries` with the current byte credit.
  [[nodiscard]] LogBudget Budget(std::size_t entries) const {
    if (!credit_) return {.entries = entries};
    return {.entries = entries, .bytes = static_cast<std::size_t>(std::max<std::int64_t>(*credit_, 0))};
  }

  // Deducts appended payload bytes. The credit may become negative.
  void Consume(std::size_t bytes) {
    if (credit_) *credit_ -= static_cast<std::int64_t>(bytes);
  }

 private:
  static constexpr std::int64_t kBurstTicks = 10;  // Bucket capacity, in ticks of credit.

  const std::int64_t bytes_per_tick_;
  std::optional<std::int64_t> credit_;  // Bytes. Empty: no limit.
};

}  // namespace cairn::raft
