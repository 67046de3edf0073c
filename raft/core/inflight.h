#pragma once

#include <cstddef>
#include <vector>

#include "raft/base/types.h"

namespace cairn::raft {

// The unacknowledged appends to one peer: a flow-control window bounded in messages and bytes. A ring buffer
// that allocates only to grow.
class Inflight {
 public:
  Inflight(std::size_t max_appends, std::size_t max_bytes)
      : max_appends_(max_appends), max_bytes_(max_bytes) {}

  // Records an append that ends at `last`. REQUIRES: !full(); `last` increases.
  void Add(Index last, std::size_t bytes);

  void FreeUpTo(Index match);

  // Frees one slot without an acknowledgement, which may have been lost.
  void FreeOldest();

  void Clear();

  // Checked before an append is added, so that one larger than the limit can still be sent.
  [[nodiscard]] bool full() const { return count_ >= max_appends_ || bytes_ >= max_bytes_; }
  [[nodiscard]] bool empty() const { return count_ == 0; }
  [[nodiscard]] std::size_t count() const { return count_; }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  struct Append {
    Index last;
    std::size_t bytes = 0;
  };

  [[nodiscard]] const Append& front() const { return ring_[start_]; }
  void PopFront();
  void Grow();

  std::size_t max_appends_;
  std::size_t max_bytes_;
  std::vector<Append> ring_;  // Invariant: count_ <= ring_.size() <= max_appends_.
  std::size_t start_ = 0;
  std::size_t count_ = 0;
  std::size_t bytes_ = 0;  // Sum over the ring.
};

}  // namespace cairn::raft
