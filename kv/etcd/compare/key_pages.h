#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "kv/etcd/compare/rows.h"

namespace cairn::kv::etcd::compare {

struct KeyPage {
  Rows rows;                  // By key. The checksum covers the value, revisions, version and lease.
  bool more = false;          // Invariant: `rows` is then not empty.
  std::int64_t in_range = 0;  // The keys in the requested range.
  std::size_t bytes = 0;
};

// Walks through all keys of several members in step. etcd visits every key of a range whatever the limit, so
// the range is narrowed to a prefix while it holds many pages.
class KeyPages {
 public:
  [[nodiscard]] bool done() const { return done_; }
  // Reads the current page. Thread-safe between calls of Advance().
  [[nodiscard]] absl::StatusOr<KeyPage> Read(const Connection& member, std::int64_t revision,
                                             const std::stop_token& stop) const;
  // Takes each member's current page, cuts them to the range that all cover, and moves past that range.
  void Advance(const std::vector<KeyPage*>& pages);

 private:
  [[nodiscard]] std::string RangeEnd() const;  // Empty: unbounded.

  std::string from_ = std::string(1, '\0');
  std::size_t prefix_bytes_ = 0;  // The range holds the keys that share so many bytes with `from_`.
  std::size_t limit_ = 16;
  bool done_ = false;
};

}  // namespace cairn::kv::etcd::compare
