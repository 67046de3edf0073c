#include "raft/replica/requests/pending_proposals.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <utility>

#include "raft/base/assert.h"
#include "raft/base/probe.h"

namespace cairn::raft {
namespace {

// Attempts at an overloaded leader, or over a broken or full connection. The local queue fills meanwhile,
// which puts backpressure on the source of the load.
constexpr std::uint8_t kMaxOverloads = 20;

// Window size as a multiple of Limits::count. The window includes free slots after an older pending one.
constexpr std::size_t kWindowPerPending = 4;

constexpr std::size_t kMinSendWindow = 256 << 10;

}  // namespace

PendingProposals::PendingProposals(std::uint64_t origin, const Limits& limits)
    : origin_(origin), limits_(limits), window_(kMinSendWindow) {}

bool PendingProposals::IsFull(Priority priority, std::size_t more_bytes) const {
  return count_ >= BoundFor(priority, limits_.count) ||
         (count_ > 0 && bytes_ + more_bytes > BoundFor(priority, limits_.bytes));
}

void PendingProposals::Add(Payload payload, ProposeDone done, std::uint64_t deadline, const Class& kind) {
  constexpr std::string_view kFull = "too many proposals are waiting";
  EvictStuckFront();
  while (IsFull(kind.priority, payload.size())) {
    CAIRN_PROBE("replica_pending_overloaded");
    const std::optional<std::uint64_t> displaced = QueueOf(kind.priority).DisplaceFor(kind.flow, kind.cost);
    if (!displaced) return Reject(std::move(done), MakeRaftError(RaftError::kOverloaded, kFull));
    Fail(At(*displaced), RaftError::kOverloaded, kFull);
    DropFreeFront();
  }
  Slot slot;
  slot.state = Slot::State::kQueued;
  slot.kind = kind;
  slot.bytes = payload.size();
  slot.deadline = deadline;
  slot.payload = std::move(payload);
  slot.done = std::move(done);
  ++count_;
  bytes_ += slot.bytes;
  slots_.push_back(std::move(slot));
  Enqueue(first_ + slots_.size() - 1);
}

void PendingProposals::Enqueue(std::uint64_t sequence) {
  const Class& kind = At(sequence).kind;
  (kind.priority == Priority::kUrgent ? urgent_ : ordinary_).Push(kind.flow, kind.cost, sequence);
}

FairQueue<std::uint64_t>& PendingProposals::QueueOf(Priority priority) {
  if (std::exchange(queues_stale_, false)) {
    while (!urgent_.empty()) urgent_.RemoveOldest();
    while (!ordinary_.empty()) ordinary_.RemoveOldest();
    for (std::uint64_t sequence = first_; Holds(sequence); ++sequence) {
      if (At(sequence).state == Slot::State::kQueued) Enqueue(sequence);
    }
  }
  return priority == Priority::kUrgent ? urgent_ : ordinary_;
}

void PendingProposals::AddSent(Term term, ProposeDone done, std::uint64_t deadline) {
  Slot slot;
  slot.state = Slot::State::kSent;
  slot.kind.cost = 0;
  slot.sent_at = now_;
  slot.term = term;
  slot.deadline = deadline;
  slot.done = std::move(done);
  ++count_;
  slots_.push_back(std::move(slot));
}

void PendingProposals::Reject(ProposeDone done, absl::Status status) {
  responses_.push_back({std::move(done), std::move(status)});
}

std::optional<PendingProposals::Next> PendingProposals::Peek(Priority priority) {
  const FairQueue<std::uint64_t>& queue = QueueOf(priority);
  if (queue.empty()) return std::nullopt;
  const Slot& slot = At(queue.front());
  return Next{.flow = slot.kind.flow, .bytes = slot.bytes};
}

RoutedProposal PendingProposals::Send(Priority priority, Term term, NodeId leader) {
  const std::uint64_t sequence = QueueOf(priority).Pop();
  Slot& slot = At(sequence);
  slot.state = Slot::State::kSent;
  slot.term = term;
  slot.forwarded_to = leader;
  slot.sent_at = now_;
  slot.sent_behind = sent_cost_;
  sent_bytes_ += slot.bytes;
  sent_cost_ += slot.kind.window_cost();
  return {.id = {.origin = origin_, .sequence = sequence},
          .payload = slot.payload,
          .flow = slot.kind.flow,
          .cost = slot.kind.cost,
          .term = term,
          .deadline = slot.deadline};
}

void PendingProposals::Appended(ProposalId id) {
  if (id.origin != origin_ || !Holds(id.sequence) || At(id.sequence).state != Slot::State::kSent) return;
  At(id.sequence).forwarded_to.reset();
  At(id.sequence).payload = Payload();  // The core has it.
}

bool PendingProposals::Rejected(ProposalId id, Term term, RejectedFor reason) {
  if (id.origin != origin_ || !Holds(id.sequence)) return false;
  Slot& slot = At(id.sequence);
  // A peer can reject only a proposal that is currently forwarded in that term.
  if (slot.state != Slot::State::kSent || !slot.forwarded_to || slot.term != term) return false;
  const bool again = reason == RejectedFor::kNotLeading || slot.kind.priority == Priority::kUrgent ||
                     (reason == RejectedFor::kLoad && ++slot.overloads < kMaxOverloads);
  if (!again) {
    Fail(slot, RaftError::kOverloaded, "the leader is overloaded");
  } else {
    CAIRN_PROBE("replica_forward_retried");
    Requeue(id.sequence);
  }
  DropFreeFront();
  return again;
}

void PendingProposals::Requeue(std::uint64_t sequence) {
  Slot& slot = At(sequence);
  sent_bytes_ -= slot.bytes;
  sent_cost_ -= slot.kind.window_cost();
  slot.forwarded_to.reset();
  slot.state = Slot::State::kQueued;
  queues_stale_ = true;
}

void PendingProposals::RejectExpiringBy(std::uint64_t tick) {
  RejectQueued(Priority::kOrdinary, tick, RaftError::kOverloaded,
               "it has waited too long to be committed in time");
}

void PendingProposals::RejectQueued(Priority priority, std::uint64_t tick, RaftError error,
                                    std::string_view detail) {
  FairQueue<std::uint64_t>& queue = QueueOf(priority);
  while (!queue.empty() && At(queue.oldest()).deadline <= tick) Fail(At(queue.RemoveOldest()), error, detail);
  DropFreeFront();
}

ProposeDone PendingProposals::Committed(const EntryId& entry, ProposalId id) {
  if (entry.term > last_committed_term_) {
    last_committed_term_ = entry.term;
    SettleTermsBefore(entry.term);
  }
  if (id.origin != origin_ || !Holds(id.sequence)) return nullptr;
  Slot& slot = At(id.sequence);
  if (slot.state == Slot::State::kFree) return nullptr;  // Already timed out.
  if (slot.state == Slot::State::kQueued || slot.term != entry.term) {
    // A peer appended the proposal despite rejecting it, or forged the entry. It must not be sent again.
    CAIRN_PROBE("replica_commit_contradicts_proposal");
    ++contradictions_;
    if (slot.state == Slot::State::kQueued) queues_stale_ = true;
    Fail(slot, RaftError::kUnknown, "another member wrote it into the log in its own way");
    DropFreeFront();
    return nullptr;
  }
  window_.Completed({.cost = slot.kind.window_cost(), .ahead = slot.sent_behind, .began = slot.sent_at}, now_,
                    allowed_delay_ms_);
  ProposeDone done = Free(slot);
  DropFreeFront();
  return done;
}

void PendingProposals::SettleTermsBefore(Term term) {
  for (std::uint64_t sequence = first_; Holds(sequence); ++sequence) {
    Slot& slot = At(sequence);
    if (slot.state != Slot::State::kSent || slot.term >= term) continue;
    if (slot.forwarded_to) {
      // Treat it as rejected: in a leadership transfer, the commit can overtake the old leader's rejection.
      CAIRN_PROBE("replica_lost_forward_retried");
      Requeue(sequence);
    } else {
      Fail(slot, RaftError::kLost, "the leader changed before the entry was replicated");
    }
  }
  DropFreeFront();
}

void PendingProposals::Skipped(const EntryId& last) {
  last_committed_term_ = std::max(last_committed_term_, last.term);
  FailSentIf([&](std::uint64_t, const Slot& slot) { return slot.term <= last.term; }, RaftError::kUnknown,
             "the entry may be among those that came with a snapshot");
}

void PendingProposals::ConnectionLost(NodeId peer, std::uint64_t deadline) {
  std::optional<Term> term;
  for (const Slot& slot : slots_) {
    if (slot.forwarded_to == peer) term = std::max(term.value_or(slot.term), slot.term);
  }
  if (!term) return;
  window_.Reset();  // Lost proposals would fill a small one until `deadline`.
  lost_connections_.push_back(
      {.peer = peer, .deadline = deadline, .before = first_ + slots_.size(), .term = *term});
}

void PendingProposals::FailWithoutLeader() {
  for (const Priority priority : {Priority::kUrgent, Priority::kOrdinary})
    RejectQueued(priority, std::numeric_limits<std::uint64_t>::max(), RaftError::kNoLeader, "no leader");
  FailSentIf([](std::uint64_t, const Slot&) { return true; }, RaftError::kUnknown, "the leader was lost");
}

void PendingProposals::Expire(std::uint64_t tick, RaftError why_queued) {
  for (const LostConnection& lost : lost_connections_) {
    if (lost.deadline > tick) continue;
    const auto concerned = [&](std::uint64_t sequence, const Slot& slot) {
      return sequence < lost.before && slot.forwarded_to == lost.peer && slot.term <= lost.term;
    };
    FailSentIf(concerned, RaftError::kUnknown, "the connection to the leader was lost");
  }
  std::erase_if(lost_connections_, [&](const LostConnection& lost) { return lost.deadline <= tick; });

  // Deadlines never decrease, so the scan stops at the first one in the future.
  for (Slot& slot : slots_) {
    if (slot.state == Slot::State::kFree) continue;
    if (slot.deadline > tick) break;
    if (slot.state == Slot::State::kQueued) {
      QueueOf(slot.kind.priority).RemoveOldest();
      Fail(slot, why_queued, "no leader took the proposal in time");
    } else {
      Fail(slot, RaftError::kTimeout, "the proposal was not committed in time");
    }
  }
  DropFreeFront();
}

void PendingProposals::FailAll(RaftError error, std::string_view detail) {
  queues_stale_ = true;
  for (Slot& slot : slots_) {
    if (slot.state != Slot::State::kFree) Fail(slot, error, detail);
  }
  lost_connections_.clear();
  DropFreeFront();
}

std::vector<PendingProposals::Response> PendingProposals::TakeResponses() {
  return std::exchange(responses_, {});
}

bool PendingProposals::Holds(std::uint64_t sequence) const {
  return sequence >= first_ && sequence - first_ < slots_.size();
}

ProposeDone PendingProposals::Free(Slot& slot) {
  CAIRN_ASSERT(count_ > 0 && bytes_ >= slot.bytes, "count={} bytes={} slot={}", count_, bytes_, slot.bytes);
  --count_;
  bytes_ -= slot.bytes;
  if (slot.state == Slot::State::kSent) {
    sent_bytes_ -= slot.bytes;
    sent_cost_ -= slot.kind.window_cost();
  }
  ProposeDone done = std::move(slot.done);
  slot = Slot();
  return done;
}

void PendingProposals::Fail(Slot& slot, RaftError error, std::string_view detail) {
  responses_.push_back({Free(slot), MakeRaftError(error, detail)});
}

template <typename Predicate>
void PendingProposals::FailSentIf(Predicate matches, RaftError error, std::string_view detail) {
  std::uint64_t sequence = first_;
  for (Slot& slot : slots_) {
    if (slot.state == Slot::State::kSent && matches(sequence, slot)) Fail(slot, error, detail);
    ++sequence;
  }
  DropFreeFront();
}

void PendingProposals::EvictStuckFront() {
  // One lost forward must not block the window until it times out.
  while (slots_.size() >= kWindowPerPending * limits_.count) {
    CAIRN_PROBE("replica_stuck_proposal_given_up");
    if (slots_.front().state == Slot::State::kQueued) {
      QueueOf(slots_.front().kind.priority).RemoveOldest();
      Fail(slots_.front(), RaftError::kOverloaded, "no leader takes it, and many wait behind it");
    } else {
      Fail(slots_.front(), RaftError::kUnknown, "it got no response while many later proposals did");
    }
    DropFreeFront();
  }
}

void PendingProposals::DropFreeFront() {
  while (!slots_.empty() && slots_.front().state == Slot::State::kFree) {
    slots_.pop_front();
    ++first_;
  }
}

}  // namespace cairn::raft
