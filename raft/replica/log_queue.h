#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "raft/base/types.h"
#include "raft/core/message.h"
#include "raft/replica/ports.h"

namespace cairn::raft {

// Tracks log writes in flight, and the messages that must wait until they are durable.
//
// The core numbers its writes, but resets after a snapshot are interleaved with them. The log port therefore
// gets a separately numbered sequence of both. Not thread-safe; owned by Replica.
class LogQueue {
 public:
  explicit LogQueue(LogPort& port) : port_(port) {}

  // `tick` is the current tick, here and below.
  void Write(WriteNumber core_write, std::optional<HardState> hard_state, std::vector<Entry> entries,
             std::uint64_t tick);
  void Reset(SnapshotMeta installed, std::uint64_t tick);

  // Holds `envelopes` until `core_write` is durable; Persisted() then returns them. Returns them at once if
  // it already is.
  [[nodiscard]] std::vector<Envelope> HoldUntil(WriteNumber core_write, std::vector<Envelope> envelopes);

  // The tasks that completed when the port's writes up to `number` became durable.
  struct Done {
    std::optional<WriteNumber> core_write;  // The last core write among them.
    std::optional<SnapshotMeta> installed;  // Set if they include a reset.
    std::vector<Envelope> released;
  };
  [[nodiscard]] Done Persisted(WriteNumber number, std::uint64_t tick);

  // Approximate memory held by writes in flight.
  [[nodiscard]] std::size_t unpersisted_bytes() const { return unpersisted_bytes_; }
  // The tick of the oldest pending task or of the last completion, whichever is later; nullopt if idle. So a
  // long queue that makes progress does not count as a stalled disk.
  [[nodiscard]] std::optional<std::uint64_t> waits_since() const {
    return tasks_.empty() ? std::nullopt : std::optional(std::max(tasks_.front().since, last_completion_));
  }

 private:
  // Exactly one of the first two fields is set.
  struct Task {
    std::optional<WriteNumber> core_write;
    std::optional<SnapshotMeta> installed;
    std::size_t bytes = 0;
    std::uint64_t since = 0;  // Tick of submission.
  };
  struct Held {
    WriteNumber until;
    std::vector<Envelope> envelopes;
  };

  LogPort& port_;
  std::deque<Task> tasks_;             // In flight; the last has the number last_task_.
  WriteNumber last_task_;              // In the port's numbering.
  WriteNumber persisted_;              // In the core's numbering.
  std::uint64_t last_completion_ = 0;  // Tick of the last completion.
  std::size_t unpersisted_bytes_ = 0;  // Sum over tasks_.
  std::deque<Held> held_;              // In rising order of `until`.
};

}  // namespace cairn::raft
