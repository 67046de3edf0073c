#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "raft/core/message.h"
#include "raft/core/output.h"

namespace cairn::raft {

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
