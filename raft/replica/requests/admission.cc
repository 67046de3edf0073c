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
constexpr std::uint64_t kRejectedPauseTicks = 4;

Priority PriorityOfBatch(const ForwardedProposals& batch, PriorityOf priority_of) {
  for (const auto& [id, payload] : batch.proposals) {
    if (priority_of(payload.bytes()) == Priority::kOrdinary) return Priority::kOrdinary;
  }
  return Priority::kUrgent;
}

}  // namespace

void Admission::Forwarded(NodeId from, ForwardedProposals batch, std::uint64_t tick) {
  const Priority priority = PriorityOfBatch(batch, parts_.options.priority_of);
  queue(priority).forwards.Add(from, std::move(batch), tick);
}

void Admission::Rejected(const ForwardRejected& rejected, bool by_our_leader, std::uint64_t tick) {
  parts_.metrics.forwards_rejected.fetch_add(1, std::memory_order_relaxed);
  const auto reason =
      rejected.overloaded ? PendingProposals::RejectedFor::kLoad : PendingProposals::RejectedFor::kNotLeading;
  bool queued_again = false;
  for (const ProposalId& id : rejected.proposals) {
    if (parts_.own.Rejected(id, rejected.term, reason)) queued_again = true;
  }
  // The leader is transferring, deposed, overloaded or disconnected. Except under overload, NewLeader() ends
  // the pause. Rejections from other members cause no pause.
  if (queued_again && by_our_leader) paused_until_ = tick + kRejectedPauseTicks;
}

bool Admission::Admit(const Turn& turn) {
  // Reserve a share, so that urgent proposals cannot starve ordinary ones.
  const std::size_t reserved = turn.too_far_behind ? turn.budget.entries : turn.budget.entries / 4;
  LogBudget urgent{.entries = turn.budget.entries - reserved};
  AdmitPriority(Priority::kUrgent, turn, urgent);
  LogBudget ordinary{.entries = reserved + urgent.entries, .bytes = turn.budget.bytes};
  AdmitPriority(Priority::kOrdinary, turn, ordinary);
  return std::exchange(sent_, false);
}

// The source that goes first may use the whole budget, so local and forwarded proposals alternate.
void Admission::AdmitPriority(Priority priority, const Turn& turn, LogBudget& budget) {
  bool& own_first = queue(priority).own_first;
  const std::size_t before = budget.entries;
  if (own_first) AdmitOwn(priority, turn, budget);
  AdmitForwarded(priority, turn, budget);
  if (!own_first) AdmitOwn(priority, turn, budget);
  if (budget.entries != before) own_first = !own_first;
}

void Admission::AdmitForwarded(Priority priority, const Turn& turn, LogBudget& budget) {
  ForwardQueue& waiting = queue(priority).forwards;
  if (waiting.empty()) return;
  // Followers time out on queued proposals and send more, so this queue needs its own bound.
  const bool piled_up = budget.empty() && waiting.bytes() > parts_.options.max_unapplied_bytes;
  const bool full = piled_up || (priority == Priority::kOrdinary && turn.too_far_behind);
  // An ordinary proposal may arrive with a third of its timeout left (Replica::Tick()), and needs part of
  // that to commit.
  const std::uint64_t timeout = priority == Priority::kOrdinary ? timeout_ticks_ / 6 : turn.tick;
  const std::uint64_t rejected_before = full ? turn.tick + 1 : turn.tick - std::min(turn.tick, timeout);
  // Return before reading the clock: ClusterClock::Propose() permanently discards time above its cap.
  if (parts_.core.is_leader() && budget.empty() && waiting.waits_since() >= rejected_before) return;
  const ClusterTime time = parts_.core.is_leader() ? parts_.clock.TimeForProposal(turn.now) : ClusterTime{};
  for (auto& [to, rejected] : waiting.ProposeTo(parts_.core, time, rejected_before, budget)) {
    sent_ = true;
    parts_.peers.Send(to, std::move(rejected));
  }
}

void Admission::AdmitOwn(Priority priority, const Turn& turn, LogBudget& budget) {
  const std::size_t urgent = parts_.own.urgent_queued();
  const std::size_t most = priority == Priority::kUrgent ? urgent : Sendable();
  if (most == 0 || !turn.leader || turn.tick < paused_until_) return;
  if (turn.leader == parts_.options.core.self) {
    // The remaining urgent proposals have had their share. They get more only if no ordinary one is sendable.
    const std::size_t skip = most > urgent ? urgent : 0;
    ProposeToOwnLog(skip, most - skip, turn, budget);
  } else {
    ForwardTo(*turn.leader, turn.term);
  }
}

void Admission::ProposeToOwnLog(std::size_t skip, std::size_t most, const Turn& turn, LogBudget& budget) {
  if (budget.empty()) {
    CAIRN_PROBE("replica_proposals_wait_for_the_applier");
    return;
  }
  std::vector<Proposal> proposals =
      parts_.own.Queued(std::min(kProposedBytes, budget.bytes), std::min(budget.entries, most), skip);
  if (turn.too_far_behind) return parts_.own.RejectForLoad(skip + proposals.size(), kTooFarBehind);
  const std::size_t count = proposals.size();
  for (const Proposal& proposal : proposals) budget.Take(proposal.payload.size());
  const ProposeResult result = parts_.core.Propose(proposals, parts_.clock.TimeForProposal(turn.now));
  parts_.own.Sent(result.accepted, parts_.core.term(), std::nullopt, skip);
  switch (result.rejection) {
    case ProposeRejection::kNone:
      break;
    case ProposeRejection::kOverloaded:
      parts_.own.RejectForLoad(skip + count - result.accepted, "too many entries wait to be replicated");
      break;
    case ProposeRejection::kTransferring:
    case ProposeRejection::kNotLeader:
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
