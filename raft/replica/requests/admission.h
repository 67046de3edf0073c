#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "raft/core/core.h"
#include "raft/replica/cluster_clock.h"
#include "raft/replica/log_budget.h"
#include "raft/replica/metrics.h"
#include "raft/replica/options.h"
#include "raft/replica/ports.h"
#include "raft/replica/priority.h"
#include "raft/replica/requests/forward_queue.h"
#include "raft/replica/requests/pending_proposals.h"

namespace cairn::raft {

// The error text for a leader whose applier or disk lags.
inline constexpr const char* kTooFarBehind = "too much waits to be written or applied";

// Decides which queued proposals a turn appends or forwards. Urgent proposals precede ordinary ones (ADR 16);
// local and forwarded proposals alternate. Not thread-safe; owned by Replica.
class Admission {
 public:
  // All must outlive this.
  struct Parts {
    const ReplicaOptions& options;
    Core& core;
    ClusterClock& clock;
    PendingProposals& own;
    PeerPort& peers;
    ReplicaMetrics& metrics;
  };

  // The replica's state at the start of a turn.
  struct Turn {
    MonotonicTime now;
    std::uint64_t tick = 0;
    std::optional<NodeId> leader;
    Term term;
    LogBudget budget;             // The byte limit applies to ordinary proposals only.
    bool too_far_behind = false;  // The applier or disk lags.
  };

  // `timeout_ticks` is the request timeout.
  Admission(const Parts& parts, std::uint64_t timeout_ticks) : parts_(parts), timeout_ticks_(timeout_ticks) {}

  void Forwarded(NodeId from, ForwardedProposals batch, std::uint64_t tick);
  // Requeues proposals that this member forwarded and the receiver rejected. They are in no log.
  void Rejected(const ForwardRejected& rejected, bool by_our_leader, std::uint64_t tick);
  // Ends any backoff caused by the previous leader.
  void NewLeader() { paused_until_ = 0; }

  // Returns whether a message was sent, in which case the caller must flush the peer port.
  [[nodiscard]] bool Admit(const Turn& turn);

 private:
  struct Queue {
    ForwardQueue forwards;
    bool own_first = true;  // Local proposals get the budget before forwarded ones.
  };

  // These deduct the entries that they append from `budget`.
  void AdmitPriority(Priority priority, const Turn& turn, LogBudget& budget);
  void AdmitForwarded(Priority priority, const Turn& turn, LogBudget& budget);
  void AdmitOwn(Priority priority, const Turn& turn, LogBudget& budget);
  void ProposeToOwnLog(std::size_t skip, std::size_t most, const Turn& turn, LogBudget& budget);
  void ForwardTo(NodeId leader, Term term);

  Queue& queue(Priority priority) { return priority == Priority::kUrgent ? urgent_ : ordinary_; }
  [[nodiscard]] std::size_t Sendable() const { return parts_.own.Sendable(parts_.options.max_sent_bytes); }

  const Parts parts_;
  const std::uint64_t timeout_ticks_;
  Queue urgent_;
  Queue ordinary_;
  std::uint64_t paused_until_ = 0;  // Tick of the next attempt after the leader rejected proposals.
  bool sent_ = false;               // A message was sent in this turn.
};

}  // namespace cairn::raft
