#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "raft/base/types.h"
#include "raft/core/core.h"
#include "raft/core/entry.h"
#include "raft/replica/options.h"

namespace cairn::raft {

// Decides when to flush the state (a snapshot point) and how much log to retain before it: a margin for slow
// followers, and the entries that snapshot receivers need next. No I/O. Not thread-safe; owned by Replica.
class LogRetention {
 public:
  // The state is on stable storage up to `flushed`, by default `restored.applied`.
  LogRetention(const ReplicaOptions& options, const RestoredState& restored,
               std::optional<Index> flushed = {});

  // Call for each committed entry, in order.
  void Committed(const Entry& entry);
  void Applied(Index index) { applied_ = index; }

  [[nodiscard]] bool ShouldFlush(std::uint64_t tick, std::uint64_t unflushed_bytes) const;
  // The log stays in memory until the flush ends, so a slow one has to hold new entries back.
  [[nodiscard]] bool FlushLags() const {
    return flushing_ && applied_ > flushed_ && BytesBetween(flushed_, applied_) / 3 > options_.max_log_bytes;
  }
  void FlushStarted() { flushing_ = true; }
  void Flushed(Index index, std::uint64_t tick);

  // Call after installing a snapshot: the log begins after `index`, which is flushed.
  void Reset(Index index, std::uint64_t tick);

  // Retains the entries after `from` until Unpin(), for the receiver of a snapshot at `from`.
  void Pin(NodeId peer, Index from);
  void Unpin(NodeId peer) { pins_.erase(peer); }
  void UnpinAll() { pins_.clear(); }
  [[nodiscard]] const std::map<NodeId, Index>& pins() const { return pins_; }
  // Pins that keep more than ReplicaOptions::max_pinned_bytes.
  [[nodiscard]] std::vector<NodeId> OversizedPins() const;

  // Returns whether an active follower is far behind (ReplicaOptions::max_lag_bytes) but can still catch up.
  // Retains the entries that active followers lack until the next call, up to a bound. `peers` is empty
  // unless this member leads.
  [[nodiscard]] bool UpdateFollowerLag(const std::vector<PeerStatus>& peers);

  // Returns the index through which the caller must now release the log, if it has advanced.
  std::optional<Index> Release();

 private:
  [[nodiscard]] Index last() const { return Index{first_kept_.value() + total_through_.size()}; }
  [[nodiscard]] std::uint64_t TotalThrough(Index index) const;
  [[nodiscard]] std::uint64_t BytesBetween(Index after, Index through) const {
    return TotalThrough(through) - TotalThrough(after);
  }
  [[nodiscard]] Index MarginBelow(Index index) const;

  const ReplicaOptions options_;
  const std::uint64_t interval_ticks_;

  // total_through_[i] is the size of all entries up to first_kept_ + 1 + i, counted from an arbitrary zero:
  // differences are sizes of ranges.
  std::deque<std::uint64_t> total_through_;
  std::uint64_t total_before_ = 0;  // The running total at first_kept_.
  Index first_kept_;                // The index before the first entry kept.
  Index applied_;
  Index flushed_;
  bool flushing_ = false;
  std::uint64_t last_flush_tick_ = 0;
  std::map<NodeId, Index> pins_;
  std::optional<Index> lagging_at_;  // Lowest match index of the followers for which entries are retained.
};

}  // namespace cairn::raft
