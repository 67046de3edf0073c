#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "raft/replica/log_room.h"

namespace cairn::raft {

// Holds a leader's log to so many bytes a tick while something that no commit waits for is far behind: a
// follower, or the upkeep of the state. Nothing else would let it catch up (ADR 19). It is a rate and no
// wait: a follower that hangs costs no more than one that is slow. Not thread-safe; owned by Replica.
class Throttle {
 public:
  explicit Throttle(std::size_t bytes_per_tick)
      : bytes_per_tick_(static_cast<std::int64_t>(bytes_per_tick)) {}

  void Tick(bool wanted) {
    if (!wanted) return credit_.reset();
    credit_ = std::min(credit_.value_or(0) + bytes_per_tick_, kSavedTicks * bytes_per_tick_);
  }

  // What the log may take now, of so many entries.
  [[nodiscard]] LogRoom Room(std::size_t entries) const {
    if (!credit_) return {.entries = entries};
    return {.entries = entries, .bytes = static_cast<std::size_t>(std::max<std::int64_t>(*credit_, 0))};
  }

  // The log has taken so much payload. What exceeds the credit is owed.
  void Took(std::size_t bytes) {
    if (credit_) *credit_ -= static_cast<std::int64_t>(bytes);
  }

 private:
  static constexpr std::int64_t kSavedTicks = 10;  // What a pause may be made up for with.

  const std::int64_t bytes_per_tick_;
  std::optional<std::int64_t> credit_;  // Bytes. Empty: no limit.
};

}  // namespace cairn::raft
