#pragma once

#include <algorithm>
#include <cstddef>
#include <limits>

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

}  // namespace cairn::raft
