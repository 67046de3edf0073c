#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "raft/core/core.h"
#include "raft/replica/cluster_clock.h"
#include "raft/replica/lane.h"
#include "raft/replica/log_room.h"
#include "raft/replica/metrics.h"
#include "raft/replica/options.h"
#include "raft/replica/ports.h"
#include "raft/replica/requests/forwards.h"
#include "raft/replica/requests/pending.h"

namespace cairn::raft {

// What a client is told when its leader's applier or disk cannot follow.
inline constexpr const char* kTooFarBehind = "too much waits to be written or applied";

// Which of the waiting proposals go on in a turn, into the own log or to the leader: urgent ones before
// ordinary ones (ADR 16), own clients' and other members' by turns. Not thread-safe; owned by Replica.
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

  // How things stand when a turn begins.
  struct Turn {
    MonotonicTime now;
    std::uint64_t tick = 0;
    std::optional<NodeId> leader;
    Term term;
    LogRoom room;                 // Its bytes bind ordinary proposals only.
    bool too_far_behind = false;  // Applier or disk cannot follow.
  };

  // `budget_ticks`: how long a request may take in all.
  Admission(const Parts& parts, std::uint64_t budget_ticks) : parts_(parts), budget_ticks_(budget_ticks) {}

  void Forwarded(NodeId from, ForwardedProposals batch, std::uint64_t tick);
  // What we had forwarded is in no log, and is queued again.
  void Refused(const ForwardRefused& refused, bool by_our_leader, std::uint64_t tick);
  // Whatever kept the last one from taking proposals is over.
  void NewLeader() { paused_until_ = 0; }

  // Whether something was sent to a peer; the caller flushes.
  [[nodiscard]] bool Admit(const Turn& turn);

 private:
  struct Queue {
    Forwards forwards;
    bool own_first = true;  // Whose proposals are first to take room.
  };

  // These take what they put into the own log off `room`.
  void AdmitLane(Lane lane, const Turn& turn, LogRoom& room);
  void AdmitForwarded(Lane lane, const Turn& turn, LogRoom& room);
  void AdmitOwn(Lane lane, const Turn& turn, LogRoom& room);
  void ProposeToOwnLog(std::size_t passed, std::size_t most, const Turn& turn, LogRoom& room);
  void ForwardTo(NodeId leader, Term term);

  Queue& queue(Lane lane) { return lane == Lane::kUrgent ? urgent_ : ordinary_; }
  [[nodiscard]] std::size_t Sendable() const { return parts_.own.Sendable(parts_.options.max_sent_bytes); }

  const Parts parts_;
  const std::uint64_t budget_ticks_;
  Queue urgent_;
  Queue ordinary_;
  std::uint64_t paused_until_ = 0;  // The leader takes no proposals now: the tick of the next try.
  bool sent_ = false;               // In this turn.
};

}  // namespace cairn::raft
