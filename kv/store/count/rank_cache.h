#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "kv/model/range.h"
#include "kv/model/revision.h"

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

// Identifies a set of live keys. Equality of either field is sufficient.
struct KeySetId {
  std::optional<Revision> revision;      // Nullopt if unpublished, since it may still change.
  std::optional<std::int64_t> position;  // In the KeyChangeLog; nullopt if older than the log.
};

// The rank tables of recently counted ranges, with LRU eviction. Thread-safe.
class RankCache {
 public:
  struct Match {
    std::shared_ptr<const RankTable> table;
    // The positions to replay to get from the table's keys to the wanted ones. Equal if the keys are the
    // same.
    std::int64_t from = 0;
    std::int64_t to = 0;

    [[nodiscard]] std::int64_t changes() const { return from < to ? to - from : from - to; }
  };

  explicit RankCache(std::size_t max_bytes) : max_bytes_(max_bytes) {}

  // The table that saves the most work, among those with a whole span in `range` that need no change before
  // `first_position`.
  std::optional<Match> Find(const KeyRange& range, const KeySetId& id, std::int64_t first_position);
  // `source` is the match from which `table` was derived, or null.
  void Insert(const KeySetId& id, RankTable table, const Match* source);

  [[nodiscard]] std::size_t max_table_bytes() const { return max_bytes_ / 4; }

 private:
  struct Entry {
    KeySetId id;
    std::shared_ptr<const RankTable> table;  // Shared with counts in progress.
  };

  static constexpr std::size_t kMaxTables = 64;  // Find() searches each.

  const std::size_t max_bytes_;
  absl::Mutex mu_;
  std::list<Entry> entries_ ABSL_GUARDED_BY(mu_);  // The last one is evicted first.
  std::size_t bytes_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace cairn::kv
