#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <utility>

#include "raft/base/assert.h"
#include "raft/base/types.h"

namespace cairn::raft {

// Limits the unapplied entries in a leader's log, so that none waits for the applier much longer than
// `wait_ticks`. Excess proposals stay queued, without a log index or timestamp. A long backlog would delay
// the expiry of leases, and would execute requests that have already timed out.
//
// The size adapts to the applier's recent throughput. Not thread-safe; owned by Replica.
class ApplyWindow {
 public:
  explicit ApplyWindow(std::uint64_t wait_ticks) : wait_ticks_(wait_ticks) {}

  // Never 0, or no entry could show that the applier has recovered.
  [[nodiscard]] std::size_t size() const { return size_; }

  // Records that a backlog of `entries` took `ticks` to apply.
  void RecordLatency(std::size_t entries, std::uint64_t ticks) {
    if (ticks > wait_ticks_) {
      size_ = std::max<std::size_t>(entries * wait_ticks_ / ticks, 1);
    } else if (2 * ticks <= wait_ticks_) {
      size_ = std::min(2 * size_, kUnlimited);
    }
  }

 private:
  static constexpr std::size_t kUnlimited = std::size_t{1} << 32;

  const std::uint64_t wait_ticks_;
  std::size_t size_ = kUnlimited;
};

// Tracks committed entries that the applier has not yet applied. Not thread-safe; owned by Replica.
class ApplyBacklog {
 public:
  struct Limits {
    std::size_t entries = 0;
    std::size_t bytes = 0;         // Payload bytes.
    std::uint64_t wait_ticks = 1;  // See ApplyWindow.
  };

  ApplyBacklog(Index applied, const Limits& limits)
      : limits_(limits), committed_(applied), applied_(applied), window_(limits.wait_ticks) {}

  // Records that the entries (committed(), last] went to the applier at `tick`. `time` is the cluster time of
  // `last`. REQUIRES: last > committed().
  void Submitted(Index last, ClusterTime time, std::size_t bytes, std::uint64_t tick) {
    CAIRN_ASSERT(last > committed_, "last={} committed={}", last, committed_);
    committed_ = last;
    unapplied_.push_back({.last = last,
                          .time = time,
                          .bytes = bytes,
                          .tick = tick,
                          .entries = last.value() - applied_.value()});
    unapplied_bytes_ += bytes;
  }

  // Records that the applier reached `index` at `tick`. REQUIRES: index <= committed().
  void Applied(Index index, std::uint64_t tick) {
    CAIRN_ASSERT(index <= committed_, "applied={} committed={}", index, committed_);
    applied_ = std::max(applied_, index);
    while (!exempt_.empty() && exempt_.front() <= index) exempt_.pop_front();
    while (!unapplied_.empty() && unapplied_.front().last <= index) {
      window_.RecordLatency(unapplied_.front().entries, tick - unapplied_.front().tick);
      applied_time_ = std::max(applied_time_, unapplied_.front().time);
      unapplied_bytes_ -= unapplied_.front().bytes;
      unapplied_.pop_front();
    }
  }

  // Empties the backlog after a snapshot at `index` is installed.
  void Reset(Index index) {
    committed_ = index;
    applied_ = index;
    unapplied_.clear();
    unapplied_bytes_ = 0;
  }

  // Whether a limit is exceeded. Further commits would only accumulate in memory.
  [[nodiscard]] bool full() const {
    return committed_.value() - applied_.value() > limits_.entries || unapplied_bytes_ > limits_.bytes;
  }
  // Call at every tick with the end of the log.
  void Tick(Index last, std::uint64_t tick) {
    if (tick % limits_.wait_ticks == 0) aged_ = std::exchange(aging_, last);
  }

  // Excludes an entry from the apply window. REQUIRES: the caller bounds their rate.
  void Exempt(Index index) { exempt_.push_back(index); }

  // How many more entries the apply window admits to a log that ends at `last`. An entry that has waited for
  // its commit for longer than the window lasts takes no place in it, or a slow disk would leave the applier
  // idle.
  [[nodiscard]] std::size_t EntryBudget(Index last) const {
    const Index end = std::max(last, committed_);
    const Index aged = std::clamp(aged_, committed_, end);
    const auto counts = [&](Index index) { return index <= committed_ || (index > aged && index <= end); };
    const std::size_t waiting = (committed_.value() - applied_.value()) + (end.value() - aged.value());
    const auto exempt = static_cast<std::size_t>(std::ranges::count_if(exempt_, counts));
    return window_.size() - std::min(window_.size(), waiting - std::min(waiting, exempt));
  }

  [[nodiscard]] bool empty() const { return applied_ == committed_; }
  [[nodiscard]] Index committed() const { return committed_; }
  [[nodiscard]] Index applied() const { return applied_; }
  // Cluster time of the last fully applied batch.
  [[nodiscard]] ClusterTime applied_time() const { return applied_time_; }

 private:
  struct Batch {
    Index last;
    ClusterTime time;
    std::size_t bytes = 0;    // Payload bytes.
    std::uint64_t tick = 0;   // When the batch was submitted.
    std::size_t entries = 0;  // Backlog at that tick, including this batch.
  };

  const Limits limits_;
  Index committed_;  // Last index given to the applier. Invariant: applied_ <= committed_.
  Index applied_;
  ClusterTime applied_time_;
  std::deque<Batch> unapplied_;
  std::size_t unapplied_bytes_ = 0;  // Sum over unapplied_.
  std::deque<Index> exempt_;
  Index aging_;  // The end of the log up to `wait_ticks` ago,
  Index aged_;   // and `wait_ticks` before that.
  ApplyWindow window_;
};

}  // namespace cairn::raft
