#pragma once

#include <array>
#include <atomic>
#include <bit>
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

// An exponential histogram: bucket i counts durations of at most 2^i * 64 microseconds, the last bucket the
// rest. Thread-safe, but readers get no consistent snapshot across buckets.
class DurationHistogram {
 public:
  static constexpr std::size_t kBuckets = 20;

  // The upper bound of a bucket in microseconds. REQUIRES: bucket + 1 < kBuckets; the last has none.
  static constexpr std::uint64_t UpperMicros(std::size_t bucket) { return std::uint64_t{64} << bucket; }

  void Add(std::chrono::nanoseconds duration) {
    const auto micros = static_cast<std::uint64_t>(duration.count() < 0 ? 0 : duration.count() / 1000);
    const std::uint64_t units = (micros + 63) / 64;
    const auto bucket = static_cast<std::size_t>(units <= 1 ? 0 : std::bit_width(units - 1));
    counts_[bucket < kBuckets ? bucket : kBuckets - 1].fetch_add(1, std::memory_order_relaxed);
    sum_micros_.fetch_add(micros, std::memory_order_relaxed);
  }

  [[nodiscard]] std::uint64_t count(std::size_t bucket) const {
    return counts_[bucket].load(std::memory_order_relaxed);
  }
  [[nodiscard]] std::uint64_t sum_micros() const { return sum_micros_.load(std::memory_order_relaxed); }

 private:
  std::array<std::atomic<std::uint64_t>, kBuckets> counts_{};
  std::atomic<std::uint64_t> sum_micros_{0};
};

// A replica's metrics. Written by the replica, log writer and applier threads; read by any thread. The
// atomics are relaxed: use them for monitoring, never for safety.
struct ReplicaMetrics {
  using Counter = std::atomic<std::uint64_t>;

  Counter proposals_committed{0};  // A gauge: the highest committed index.
  Counter proposals_applied{0};    // A gauge: the highest applied index.
  Counter proposals_pending{0};    // A gauge: local proposals in flight.
  Counter proposals_failed{0};     // Local proposals that failed with a Raft error.
  Counter leader_changes{0};
  Counter is_leader{0};   // A gauge: 0 or 1.
  Counter has_leader{0};  // A gauge: 0 or 1.
  Counter is_learner{0};  // A gauge: 0 or 1.
  Counter heartbeat_send_failures{0};
  Counter read_indexes{0};       // ReadIndex rounds started by this member.
  Counter slow_read_indexes{0};  // Rounds still pending after an election timeout.
  Counter reads_failed{0};
  Counter proposals_forwarded{0};
  Counter forwards_rejected{0};
  // Causes: a full inbox, a lagging applier or disk, or a message type that peers may not send.
  Counter peer_messages_dropped{0};
  Counter commits_contradicting{0};  // Entries naming a local proposal that was not sent in their term.
  Counter throttled{0};              // A gauge: 1 while writes are slowed (Throttle).
  Counter timer_wakeups{0};          // Of the replica thread, for a tick.
  Counter timer_delay_micros{0};     // The sum of the times by which those were late.
  Counter snapshot_points{0};
  Counter snapshots_installed{0};
  Counter log_bytes_on_disk{0};  // A gauge.
  Counter log_bytes_written{0};

  DurationHistogram log_write;    // One SegmentedLog::Write(): a writev and an fdatasync.
  DurationHistogram apply_batch;  // One StateMachine::Apply().
  EntryTimeline timeline;
};

}  // namespace cairn::raft
