#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "kv/model/range.h"

namespace cairn::kv {

// Boundaries in the key space of one state, about `span_keys` live keys apart. The number of keys between two
// boundaries is the difference of their ranks.
class RankTable {
 public:
  struct Boundary {
    std::string key;         // Need not exist.
    bool unbounded = false;  // Above every key.
    std::int64_t rank = 0;   // Live keys below it, from an arbitrary origin.

    [[nodiscard]] bool IsAbove(std::string_view other) const { return unbounded || key > other; }
  };

  RankTable(std::int64_t span_keys, std::size_t max_bytes) : span_keys_(span_keys), max_bytes_(max_bytes) {}

  // Merges short spans, and doubles span_keys() to stay within `max_bytes`. The first and the last boundary
  // always remain. REQUIRES: `boundary` is not below the last one.
  void Append(Boundary boundary);

  // The boundaries in `range`, including one at its end.
  [[nodiscard]] std::span<const Boundary> Within(const KeyRange& range) const;
  // The index of the first boundary above `key`.
  [[nodiscard]] std::size_t FirstAbove(std::string_view key) const;

  [[nodiscard]] std::span<const Boundary> boundaries() const { return boundaries_; }
  [[nodiscard]] std::int64_t span_keys() const { return span_keys_; }
  [[nodiscard]] std::size_t bytes() const { return boundaries_.capacity() * sizeof(Boundary) + key_bytes_; }

 private:
  void Push(Boundary boundary);

  std::int64_t span_keys_;
  std::size_t max_bytes_;
  std::vector<Boundary> boundaries_;
  std::size_t key_bytes_ = 0;
};

// REQUIRES: `boundaries` is not empty.
inline std::int64_t KeysBetween(std::span<const RankTable::Boundary> boundaries) {
  return boundaries.back().rank - boundaries.front().rank;
}

}  // namespace cairn::kv
