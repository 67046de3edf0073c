#include "raft/replica/requests/admission.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "raft/base/probe.h"

namespace cairn::raft {
namespace {

// Limits the local proposals of one turn. They form one write, which a slow disk must complete before it
// counts as stalled.
constexpr std::size_t kProposedBytes = 4 << 20;

// Limits one ForwardedProposals message.
constexpr std::size_t kMaxForwardBytes = 1 << 20;

// Backoff before retrying a leader that rejected a forward.
constexpr std::uint64_t kRefusedPauseTicks = 4;

Lane LaneOfAll(const ForwardedProposals& batch, LaneOf lane_of) {
  for (const auto& [id, payload] : batch.proposals) {
    if (lane_of(payload.bytes()) == Lane::kOrdinary) return Lane::kOrdinary;
  }
  return Lane::kUrgent;
}

}  // namespace

void Admission::Forwarded(NodeId from, ForwardedProposals batch, std::uint64_t tick) {
  const Lane lane = LaneOfAll(batch, parts_.options.lane_of);
  queue(lane).forwards.Add(from, std::move(batch), tick);
}

void Admission::Refused(const ForwardRefused& refused, bool by_our_leader, std::uint64_t tick) {
  parts_.metrics.forwards_refused.fetch_add(1, std::memory_order_relaxed);
  const auto reason =
      refused.overloaded ? PendingProposals::RefusedFor::kLoad : PendingProposals::RefusedFor::kNotLeading;
  bool queued_again = false;
  for (const ProposalId& id : refused.proposals) {
    if (parts_.own.Refused(id, refused.term, reason)) queued_again = true;
  }
  // The leader is transferring, deposed, overloaded or disconnected. Except under overload, NewLeader() ends
  // the pause. Rejections from other members cause no pause.
  if (queued_again && by_our_leader) paused_until_ = tick + kRefusedPauseTicks;
}

bool Admission::Admit(const Turn& turn) {
  // Reserve a share, so that urgent proposals cannot starve ordinary ones.
  const std::size_t kept_back = turn.too_far_behind ? turn.room.entries : turn.room.entries / 4;
  LogRoom urgent{.entries = turn.room.entries - kept_back};
  AdmitLane(Lane::kUrgent, turn, urgent);
  LogRoom ordinary{.entries = kept_back + urgent.entries, .bytes = turn.room.bytes};
  AdmitLane(Lane::kOrdinary, turn, ordinary);
  return std::exchange(sent_, false);
}

// The source that goes first may use the whole budget, so local and forwarded proposals alternate.
void Admission::AdmitLane(Lane lane, const Turn& turn, LogRoom& room) {
  bool& own_first = queue(lane).own_first;
  const std::size_t before = room.entries;
  if (own_first) AdmitOwn(lane, turn, room);
  AdmitForwarded(lane, turn, room);
  if (!own_first) AdmitOwn(lane, turn, room);
  if (room.entries != before) own_first = !own_first;
}

void Admission::AdmitForwarded(Lane lane, const Turn& turn, LogRoom& room) {
  Forwards& waiting = queue(lane).forwards;
  if (waiting.empty()) return;
  // Followers time out on queued proposals and send more, so this queue needs its own bound.
  const bool piled_up = room.empty() && waiting.bytes() > parts_.options.max_unapplied_bytes;
  const bool full = piled_up || (lane == Lane::kOrdinary && turn.too_far_behind);
  // An ordinary proposal may arrive with a third of its timeout left (Replica::Tick()), and needs part of
  // that to commit.
  const std::uint64_t patience = lane == Lane::kOrdinary ? budget_ticks_ / 6 : turn.tick;
  const std::uint64_t refused_before = full ? turn.tick + 1 : turn.tick - std::min(turn.tick, patience);
  // Return before reading the clock: ClusterClock::Propose() permanently discards time above its cap.
  if (parts_.core.is_leader() && room.empty() && waiting.waits_since() >= refused_before) return;
  const ClusterTime time = parts_.core.is_leader() ? parts_.clock.Propose(turn.now) : ClusterTime{};
  for (auto& [to, refused] : waiting.ProposeTo(parts_.core, time, refused_before, room)) {
    sent_ = true;
    parts_.peers.Send(to, std::move(refused));
  }
}

void Admission::AdmitOwn(Lane lane, const Turn& turn, LogRoom& room) {
  const std::size_t urgent = parts_.own.urgent_queued();
  const std::size_t most = lane == Lane::kUrgent ? urgent : Sendable();
  if (most == 0 || !turn.leader || turn.tick < paused_until_) return;
  if (turn.leader == parts_.options.core.self) {
    // The remaining urgent proposals have had their share. They get more only if no ordinary one is sendable.
    const std::size_t passed = most > urgent ? urgent : 0;
    ProposeToOwnLog(passed, most - passed, turn, room);
  } else {
    ForwardTo(*turn.leader, turn.term);
  }
}

void Admission::ProposeToOwnLog(std::size_t passed, std::size_t most, const Turn& turn, LogRoom& room) {
  if (room.empty()) {
    CAIRN_PROBE("replica_proposals_wait_for_the_applier");
    return;
  }
  std::vector<Proposal> proposals =
      parts_.own.Queued(std::min(kProposedBytes, room.bytes), std::min(room.entries, most), passed);
  if (turn.too_far_behind) return parts_.own.RefuseForLoad(passed + proposals.size(), kTooFarBehind);
  const std::size_t count = proposals.size();
  for (const Proposal& proposal : proposals) room.Take(proposal.payload.size());
  const ProposeResult result = parts_.core.Propose(proposals, parts_.clock.Propose(turn.now));
  parts_.own.Sent(result.accepted, parts_.core.term(), std::nullopt, passed);
  switch (result.refusal) {
    case ProposeRefusal::kNone:
      break;
    case ProposeRefusal::kOverloaded:
      parts_.own.RefuseForLoad(passed + count - result.accepted, "too many entries wait to be replicated");
      break;
    case ProposeRefusal::kTransferring:
    case ProposeRefusal::kNotLeader:
      // The proposals stay queued for the next leader, or for this one if the transfer fails.
      paused_until_ = turn.tick + 1;
      break;
  }
}

void Admission::ForwardTo(NodeId leader, Term term) {
  while (Sendable() > 0) {
    ForwardedProposals batch = parts_.own.Forward(kMaxForwardBytes, term, leader);
    parts_.metrics.proposals_forwarded.fetch_add(batch.proposals.size(), std::memory_order_relaxed);
    sent_ = true;
    parts_.peers.Send(leader, std::move(batch));
  }
}

}  // namespace cairn::raft
