#pragma once

#include <deque>
#include <span>

#include "raft/core/entry.h"

namespace cairn::raft {

// Maps each index of the log to its term, in memory proportional to the number of terms.
class TermMap {
 public:
  TermMap(EntryId base, std::span<const Entry> entries);

  [[nodiscard]] const EntryId& base() const { return base_; }
  [[nodiscard]] const EntryId& last() const { return last_; }
  // REQUIRES: base().index <= index <= last().index.
  [[nodiscard]] EntryId At(Index index) const;

  // REQUIRES: `id` directly follows last(), and its term is not lower.
  void Append(const EntryId& id);
  // REQUIRES: base().index <= index <= last().index.
  void TruncateAfter(Index index);
  // Makes `index` the base. REQUIRES: base().index <= index <= last().index.
  void ReleaseUpTo(Index index);

 private:
  EntryId base_;
  EntryId last_;  // Invariant: base_.index <= last_.index.
  // The first entry of each term after base_. Invariant: indexes and terms increase.
  std::deque<EntryId> starts_;
};

}  // namespace cairn::raft
