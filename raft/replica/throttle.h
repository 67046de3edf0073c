#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

namespace cairn::raft {

// Holds a leader's log to so many bytes a tick while a follower is far behind. A majority commits without
// that one, so nothing else would let it catch up before the log that it needs is released. It is a rate
// and no wait: a follower that hangs costs no more than one that is slow. Not thread-safe; owned by Replica.
class Throttle {
 public:
  explicit Throttle(std::size_t bytes_per_tick)
      : bytes_per_tick_(static_cast<std::int64_t>(bytes_per_tick)) {}

  void Tick(bool wanted) {
    if (!wanted) return credit_.reset();
    credit_ = std::min(credit_.value_or(0) + bytes_per_tick_, kSavedTicks * bytes_per_tick_);
  }

  // How many entries the log may take now, if they are like the last ones; `most` at most.
  [[nodiscard]] std::size_t Room(std::size_t most) const {
    if (!credit_) return most;
    if (*credit_ <= 0) return 0;
    return std::min(most, static_cast<std::size_t>(*credit_) / entry_bytes_ + 1);
  }

  // The log has taken these. What exceeds the credit is owed. REQUIRES: entries > 0.
  void Took(std::size_t entries, std::size_t bytes) {
    // It falls slowly: a renewal between large commands is no reason to let many of them in.
    entry_bytes_ = std::max({bytes / entries, entry_bytes_ / 2, std::size_t{1}});
    if (credit_) *credit_ -= static_cast<std::int64_t>(bytes);
  }

 private:
  static constexpr std::int64_t kSavedTicks = 10;  // What a pause may be made up for with.

  const std::int64_t bytes_per_tick_;
  std::optional<std::int64_t> credit_;  // Bytes. Empty: no limit.
  std::size_t entry_bytes_ = 1;
};

}  // namespace cairn::raft
