#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "raft/base/types.h"
#include "raft/core/core.h"
#include "raft/replica/log_retention.h"
#include "raft/replica/ports.h"

namespace cairn::raft {

// Tracks the snapshots that this leader sends. Pins the log after each until its receiver has caught up,
// aborts a transfer that pins too much, and backs off exponentially per peer so that a failing transfer is
// not repeated at full speed. Not thread-safe; owned by Replica.
class OutgoingSnapshots {
 public:
  OutgoingSnapshots(PeerPort& peers, LogRetention& log, std::uint64_t election_ticks)
      : peers_(peers), log_(log), election_ticks_(election_ticks) {}

  // The core requests a snapshot for `to`. `flushed` is the index of the durable state.
  void Request(NodeId to, Term term, Index flushed, std::uint64_t tick);

  // How a transfer ended. After kReceived, the receiver still needs the entries that follow the snapshot.
  enum class Outcome : std::uint8_t { kReceived, kFailed };
  void Ended(NodeId to, Outcome outcome, std::uint64_t tick);

  // `peers`: the leader's view of its followers, now.
  void Tick(const std::vector<PeerStatus>& peers, Term term, Index flushed, std::uint64_t tick);

  // Call after losing leadership. Transfers in flight are cancelled but tracked until they complete. No new
  // transfer to the same peer starts earlier, since it could be matched with the old completion.
  void Stop();

  [[nodiscard]] bool idle() const { return transfers_.empty(); }

 private:
  // States: in flight (`sending`, perhaps `cancelled`), received and catching up (no flag), or backing off
  // (`wanted` at `next`).
  struct Transfer {
    bool sending = false;
    bool cancelled = false;  // Final; the result is ignored.
    bool wanted = false;
    std::uint64_t next = 0;      // The tick before which no new transfer starts.
    std::uint64_t back_off = 0;  // Ticks; 0 before the first failure.
  };

  void Start(NodeId to, Transfer& transfer, Term term, Index flushed);
  // Idempotent.
  void Cancel(NodeId to, Transfer& transfer);

  PeerPort& peers_;
  LogRetention& log_;
  const std::uint64_t election_ticks_;
  std::map<NodeId, Transfer> transfers_;
};

// Holds received snapshots until the core accepts or rejects them. Not thread-safe; owned by Replica.
class ReceivedSnapshots {
 public:
  void Add(std::unique_ptr<SnapshotSink> sink) { sinks_.push_back(std::move(sink)); }

  // Removes and returns the snapshot with `meta`; null if there is none.
  [[nodiscard]] std::unique_ptr<SnapshotSink> Take(const SnapshotMeta& meta) {
    const auto found =
        std::ranges::find_if(sinks_, [&](const auto& received) { return received->meta() == meta; });
    if (found == sinks_.end()) return nullptr;
    std::unique_ptr<SnapshotSink> sink = std::move(*found);
    sinks_.erase(found);
    return sink;
  }

  // Call after processing the core's output: the remaining snapshots were rejected.
  [[nodiscard]] std::vector<std::unique_ptr<SnapshotSink>> TakeRejected() {
    return std::exchange(sinks_, {});
  }

 private:
  std::vector<std::unique_ptr<SnapshotSink>> sinks_;
};

}  // namespace cairn::raft
