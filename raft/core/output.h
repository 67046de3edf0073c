#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "raft/base/types.h"
#include "raft/core/entry.h"
#include "raft/core/message.h"

namespace cairn::raft {

struct ReadReady {
  ReadToken token;
  bool confirmed = false;  // False: no leader confirmed it; ask again.
  Index index;             // Confirmed: serve the read once this index is applied here.
};

struct SnapshotNeeded {
  // The caller sends this peer a snapshot, then calls SnapshotSent(). The request is repeated earlier only if
  // the peer is inactive for an election timeout or the leader changes; the transfer then counts as failed.
  NodeId to;
};

// The effects that a core requests, in the order in which the replica must perform them.
struct Output {
  // 1. Install this snapshot in the state machine, reset the log, then call SnapshotInstalled(). The core
  //    accepts no entries until then.
  std::optional<SnapshotMeta> install;

  // 2. Start writing term, vote and entries, which replace the log from entries.front().id.index on. `write`
  //    is set if and only if there is something to write. Then call LogPersisted(*write), which also covers
  //    all earlier writes.
  std::optional<WriteNumber> write;
  std::optional<HardState> hard_state;
  std::vector<Entry> entries;

  // 3. Send without waiting for 2: the leader replicates in parallel with its own write (thesis 10.2.1).
  std::vector<Envelope> send_now;

  // 4. Send votes and acknowledgements once all writes up to `sync_point`, the latest one, are durable.
  //    `sync_point` is set if and only if send_after_sync is not empty.
  std::vector<Envelope> send_after_sync;
  std::optional<WriteNumber> sync_point;

  // 5. Apply in order, then call Applied(). Limited by CoreOptions::max_committed_bytes; HasOutput() stays
  //    true while there are more.
  std::vector<Entry> committed;

  // 6. Deliver the results of ReadIndex(), one per token.
  std::vector<ReadReady> reads;

  // 7. Start sending snapshots.
  std::vector<SnapshotNeeded> snapshots_needed;

  [[nodiscard]] bool empty() const {
    return !install && !write && send_now.empty() && send_after_sync.empty() && committed.empty() &&
           reads.empty() && snapshots_needed.empty();
  }
};

// Collects the effects for the next Output, except writes and committed entries, which come from the log.
class Outbox {
 public:
  explicit Outbox(NodeId self) : self_(self) {}

  // For messages that do not depend on durable state.
  template <typename Body>
  void SendNow(NodeId to, Term term, Body body) {
    now_.push_back({.from = self_, .to = to, .message = {.term = term, .body = std::move(body)}});
  }

  // For messages that depend on the term, vote or log. They are sent once all earlier changes are durable.
  template <typename Body>
  void SendAfterSync(NodeId to, Term term, Body body) {
    after_sync_.push_back({.from = self_, .to = to, .message = {.term = term, .body = std::move(body)}});
  }

  void CompleteRead(ReadReady read) { reads_.push_back(read); }
  void RequestSnapshot(NodeId to) { snapshots_needed_.push_back({.to = to}); }
  void Install(SnapshotMeta meta) { install_ = std::move(meta); }

  // Moves everything into `output`.
  void DrainTo(Output& output) {
    output.install = std::exchange(install_, std::nullopt);
    output.send_now = std::exchange(now_, {});
    output.send_after_sync = std::exchange(after_sync_, {});
    output.reads = std::exchange(reads_, {});
    output.snapshots_needed = std::exchange(snapshots_needed_, {});
  }

  [[nodiscard]] bool empty() const {
    return !install_ && now_.empty() && after_sync_.empty() && reads_.empty() && snapshots_needed_.empty();
  }

 private:
  NodeId self_;
  std::optional<SnapshotMeta> install_;
  std::vector<Envelope> now_;
  std::vector<Envelope> after_sync_;
  std::vector<ReadReady> reads_;
  std::vector<SnapshotNeeded> snapshots_needed_;
};

}  // namespace cairn::raft
