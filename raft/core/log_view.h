#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <vector>

#include "raft/base/types.h"
#include "raft/core/entry.h"

namespace cairn::raft {

[[nodiscard]] constexpr Index Advance(Index index, std::uint64_t count) {
  return Index{index.value() + count};
}

// The in-memory log: its base (the ID before the first entry), its entries, the commit index, and the first
// entry not yet passed to the disk. Independent of roles and peers.
//
// Spans and references are valid until the next non-const call.
class LogView {
 public:
  // REQUIRES: entries follow base.
  LogView(EntryId base, ClusterTime base_time, std::vector<Entry> entries, Index commit);

  [[nodiscard]] EntryId base() const { return base_; }
  [[nodiscard]] EntryId last() const { return size() == 0 ? base_ : entries_.back().id; }
  [[nodiscard]] ClusterTime last_time() const { return size() == 0 ? base_time_ : entries_.back().time; }
  [[nodiscard]] ClusterTime base_time() const { return base_time_; }
  [[nodiscard]] Index commit() const { return commit_; }
  [[nodiscard]] Index first_unwritten() const { return first_unwritten_; }

  // The term at `index`; empty below the base and beyond the end.
  [[nodiscard]] std::optional<Term> TermAt(Index index) const;
  [[nodiscard]] bool Matches(const EntryId& id) const { return TermAt(id.index) == id.term; }

  // REQUIRES: base().index < index <= last().index.
  [[nodiscard]] const Entry& At(Index index) const;

  // Entries from `from` on: at most `max_entries`, at most `max_bytes` of payload, but at least one if there
  // is one. REQUIRES: base().index < from.
  [[nodiscard]] std::span<const Entry> From(Index from, std::size_t max_entries, std::size_t max_bytes) const;

  // All entries after `index`. REQUIRES: base().index <= index <= last().index.
  [[nodiscard]] std::span<const Entry> After(Index index) const {
    return std::span(entries_).subspan(OffsetOf(Next(index)));
  }

  // The last entry at or below `index` whose term is at most `term`, or the base. Lets a rejected append skip
  // whole terms (Raft §5.3).
  [[nodiscard]] EntryId LastAtOrBelow(Index index, Term term) const;

  // REQUIRES: the entry follows last(); its time is at least last_time().
  void Append(Entry entry);

  // Removes the entries at and after `from`. REQUIRES: commit() < from <= last().index.
  void Truncate(Index from);

  // REQUIRES: commit() <= to <= last().index.
  void Commit(Index to);

  // Returns the entries not yet passed to the disk, and records them as passed.
  [[nodiscard]] std::span<const Entry> TakeUnwritten();

  // Drops entries up to `index`, which becomes the base. REQUIRES: base().index <= index <= commit().
  void CompactTo(Index index);

  // Discards all entries after a snapshot up to `base` was installed.
  void Restart(EntryId base, ClusterTime base_time);

 private:
  [[nodiscard]] std::size_t size() const { return entries_.size() - dropped_; }
  // The position of `index` in entries_. REQUIRES: base().index < index.
  [[nodiscard]] std::size_t OffsetOf(Index index) const {
    return dropped_ + static_cast<std::size_t>(index.value() - base_.index.value() - 1);
  }

  EntryId base_;
  ClusterTime base_time_;
  std::vector<Entry>
      // The first `dropped_` are compacted and have no payload. They stay to avoid moving the rest.
      entries_;
  std::size_t dropped_ = 0;  // Invariant: at most half of entries_ after CompactTo().
  Index commit_;             // Invariant: base_.index <= commit_ <= last().index.
  Index first_unwritten_;    // Invariant: base_.index < first_unwritten_ <= last().index + 1.
};

}  // namespace cairn::raft
