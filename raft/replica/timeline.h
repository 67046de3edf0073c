#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <mutex>
#include <optional>

#include "raft/base/types.h"

namespace cairn::raft {

// Records when recent log entries reached each stage on this member, for traces and the slow request log. One
// record per batch and stage is cheap enough to cover all entries. Thread-safe.
class EntryTimeline {
 public:
  using Time = std::chrono::steady_clock::time_point;
  enum Stage : std::uint8_t { kAppended, kSyncing, kSynced, kCommitted, kApplying, kApplied, kStages };
  static constexpr std::size_t kMaxBatches = 8192;  // Per stage.

  // Overwrites the stage's records from `first` on, as a new leader's entries do in the log.
  void Record(Stage stage, Index first, Index last, Time time);

  // Nothing if the entry has not reached the stage, came in a snapshot, or is too old.
  [[nodiscard]] std::optional<Time> Find(Stage stage, Index index) const;
  // The first known entry that reached the stage at `time` or later.
  [[nodiscard]] std::optional<Index> FirstSince(Stage stage, Time time) const;

 private:
  struct Batch {
    Index first;
    Index last;
    Time time;
  };
  struct Batches {
    mutable std::mutex mutex;
    std::deque<Batch> recent;  // Invariant: ascending and disjoint.
  };
  std::array<Batches, kStages> stages_;
};

}  // namespace cairn::raft
