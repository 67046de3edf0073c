#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "raft/core/core.h"
#include "raft/replica/cluster_clock.h"
#include "raft/replica/fairness/delay_window.h"
#include "raft/replica/fairness/fair_queue.h"
#include "raft/replica/fairness/flow.h"
#include "raft/replica/metrics.h"
#include "raft/replica/options.h"
#include "raft/replica/ports.h"
#include "raft/replica/priority.h"
#include "raft/replica/requests/pending_proposals.h"
#include "raft/replica/throttle.h"

namespace cairn::raft {

// The proposals of all members that wait for the leader's log. Urgent ones precede ordinary ones
// (docs/internals/api.md), and flows share each priority (docs/internals/api.md). Not thread-safe; owned by
// Admission.
class LeaderQueue {
 public:
  struct Rejection {
    NodeId to;
    ForwardRejected rejected;
  };

  // The replica's state at the start of a turn.
  struct Turn {
    MonotonicTime now;
    std::uint64_t tick = 0;
    Index committed;
    Index applied;
    Index log_end;
    LogBudget budget;             // The byte limit applies to ordinary proposals only.
    bool too_far_behind = false;  // The applier or disk lags.
    bool log_is_slow = false;
  };

  // All must outlive this.
  LeaderQueue(const ReplicaOptions& options, Core& core, const QuietFlows& quiet);

  // Rejects the proposal unless this member leads in the proposal's term.
  void Add(Priority priority, RoutedProposal proposal);
  // Rejects the proposals of other terms. Must be called before Select() if the term or the leader has
  // changed.
  void NewLeader();

  // Removes the proposals that this turn may append, and rejects those that may wait no longer.
  [[nodiscard]] std::vector<RoutedProposal> Select(const Turn& turn);
  // Appends a prefix of `selected`, taking its payloads, and rejects the rest. Returns the prefix's length.
  std::size_t Append(std::vector<RoutedProposal>& selected, const Turn& turn, ClusterTime time);

  // Rejected proposals are in no log. The caller must tell their members.
  [[nodiscard]] std::vector<Rejection> TakeRejections() { return std::exchange(rejections_, {}); }
  [[nodiscard]] bool has_ordinary() const { return !ordinary_.waiting.empty(); }
  // If the last Select() has held proposals back for a larger batch, when the next one will take them.
  [[nodiscard]] std::optional<MonotonicTime> held_until() const { return held_until_; }

 private:
  struct Lane {
    FairQueue<RoutedProposal> waiting{kCostQuantum};
    std::size_t forwarded_bytes = 0;  // Approximate memory use. PendingProposals bounds the local ones.
    std::size_t payload_bytes = 0;    // Of all that wait.
  };
  struct Batch {
    Index last;
    DelayWindow::Sample sample;
  };

  void UpdateWindow(const Turn& turn);
  void RejectForLoad(const Turn& turn);
  [[nodiscard]] std::optional<MonotonicTime> HoldUntil(const Turn& turn) const;
  void Removed(Lane& lane, const RoutedProposal& proposal) const;
  // Moves proposals to `selected` and deducts them from `budget`.
  void SelectFrom(Lane& lane, LogBudget& budget, std::vector<RoutedProposal>& selected);
  void RejectRemoved(Lane& lane, const RoutedProposal& proposal, ProposeRejection reason);
  void Reject(const RoutedProposal& proposal, ProposeRejection reason);
  [[nodiscard]] bool LeadsIn(Term term) const { return core_.is_leader() && core_.term() == term; }
  [[nodiscard]] std::size_t ForwardedBytesOf(const RoutedProposal& proposal) const;

  const ReplicaOptions& options_;
  Core& core_;
  const QuietFlows& quiet_;
  Lane urgent_;
  Lane ordinary_;
  DelayWindow window_;
  std::deque<Batch> unapplied_;
  std::size_t unapplied_cost_ = 0;    // Sum over unapplied_.
  std::uint64_t expired_at_ = 0;      // The tick of the last scan for deadlines.
  std::uint64_t last_commit_ms_ = 0;  // How long the latest committed batch has taken.
  std::optional<MonotonicTime> held_until_;
  std::vector<Rejection> rejections_;
};

// The error text for a leader whose applier or disk lags.
inline constexpr const char* kTooFarBehind = "too much waits to be written or applied";

// Moves local proposals to the leader, and on the leader those of all members to the log. Not thread-safe;
// owned by Replica.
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

  using Turn = LeaderQueue::Turn;

  // `timeout_ticks` is the request timeout.
  Admission(const Parts& parts, std::uint64_t timeout_ticks) : parts_(parts), timeout_ticks_(timeout_ticks) {}

  // Counts an ordinary command towards its flow. Returns the cost of any.
  std::size_t Arrived(Priority priority, Flow flow, const Payload& command);
  [[nodiscard]] bool IsQuiet(Flow flow) const { return quiet_.Contains(flow); }

  void Forwarded(NodeId from, ForwardedProposals batch, std::uint64_t tick);
  // Requeues proposals that this member forwarded and the receiver rejected. They are in no log.
  void Rejected(const ForwardRejected& rejected, bool by_our_leader, std::uint64_t tick);
  // Call when the term or the leader has changed. Ends any backoff.
  void NewLeader();
  [[nodiscard]] bool IsPaused(std::uint64_t tick) const { return tick < paused_until_; }
  [[nodiscard]] std::optional<MonotonicTime> held_until() const { return leader_queue_.held_until(); }

  // Returns whether a message was sent, in which case the caller must flush the peer port.
  [[nodiscard]] bool Admit(const Turn& turn);

 private:
  [[nodiscard]] bool MaySend(Priority priority);
  void QueueOwn(Priority priority);
  void ForwardTo(NodeId leader, Priority priority);
  [[nodiscard]] std::size_t LinkBudget() const;
  void Append(Turn turn);
  void DeliverRejections(std::uint64_t tick);

  const Parts parts_;
  const std::uint64_t timeout_ticks_;
  QuietFlows quiet_;
  LeaderQueue leader_queue_{parts_.options, parts_.core, quiet_};
  std::uint64_t paused_until_ = 0;  // Tick of the next attempt after the leader rejected proposals.
  bool sent_ = false;               // A message was sent in this turn.
};

}  // namespace cairn::raft
