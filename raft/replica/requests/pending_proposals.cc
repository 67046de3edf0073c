#include "raft/replica/requests/pending_proposals.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "raft/base/assert.h"
#include "raft/base/probe.h"
#include "raft/base/sabotage.h"

namespace cairn::raft {
namespace {

// Attempts at an overloaded leader, or over a broken or full connection. The local queue fills meanwhile,
// which puts backpressure on the source of the load.
constexpr std::uint8_t kMaxOverloads = 20;

// Window size as a multiple of Limits::count. The window includes free slots after an older pending one.
constexpr std::size_t kWindowPerPending = 4;

}  // namespace

void PendingProposals::Add(Payload payload, ProposeDone done, std::uint64_t deadline, Priority priority) {
  EvictStuckFront();
  const bool full = count_ >= BoundFor(priority, limits_.count) ||
                    (count_ > 0 && bytes_ + payload.size() > BoundFor(priority, limits_.bytes));
  if (full) {
    CAIRN_PROBE("replica_pending_overloaded");
    Reject(std::move(done), MakeRaftError(RaftError::kOverloaded, "too many proposals are waiting"));
    return;
  }
  Slot slot;
  slot.state = Slot::State::kQueued;
  slot.priority = priority;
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
  const auto rank = [this](std::uint64_t of) { return std::pair(At(of).priority != Priority::kUrgent, of); };
  if (queue_.empty() || rank(queue_.back()) < rank(sequence)) return queue_.push_back(sequence);
  queue_.insert(std::ranges::lower_bound(queue_, rank(sequence), {}, rank), sequence);
}

std::size_t PendingProposals::urgent_queued() const {
  const auto urgent = [this](std::uint64_t sequence) { return At(sequence).priority == Priority::kUrgent; };
  return static_cast<std::size_t>(std::ranges::partition_point(queue_, urgent) - queue_.begin());
}

void PendingProposals::AddSent(Term term, ProposeDone done, std::uint64_t deadline) {
  Slot slot;
  slot.state = Slot::State::kSent;
  slot.term = term;
  slot.deadline = deadline;
  slot.done = std::move(done);
  ++count_;
  slots_.push_back(std::move(slot));
}

void PendingProposals::Reject(ProposeDone done, absl::Status status) {
  responses_.push_back({std::move(done), std::move(status)});
}

std::vector<Proposal> PendingProposals::Queued(std::size_t max_bytes, std::size_t max_count,
                                               std::size_t skip) const {
  std::vector<Proposal> proposals;
  std::size_t bytes = 0;
  for (std::size_t position = skip; position < queue_.size(); ++position) {
    const std::uint64_t sequence = queue_[position];
    const Slot& slot = At(sequence);
    if (proposals.size() == max_count) break;
    if (!proposals.empty() && bytes + slot.bytes > max_bytes) break;
    bytes += slot.bytes;
    proposals.push_back({.id = {.origin = origin_, .sequence = sequence}, .payload = slot.payload});
  }
  return proposals;
}

void PendingProposals::Sent(std::size_t count, Term term, std::optional<NodeId> forwarded_to,
                            std::size_t skip) {
  CAIRN_ASSERT(skip + count <= queue_.size(), "passed={} sent={} queued={}", skip, count, queue_.size());
  const auto begin = queue_.begin() + static_cast<std::ptrdiff_t>(skip);
  const auto end = begin + static_cast<std::ptrdiff_t>(count);
  for (auto it = begin; it != end; ++it) {
    Slot& slot = At(*it);
    slot.state = Slot::State::kSent;
    slot.term = term;
    slot.forwarded_to = forwarded_to;
    sent_bytes_ += slot.bytes;
    if (!forwarded_to) slot.payload = Payload();  // The core has it.
  }
  queue_.erase(begin, end);
}

ForwardedProposals PendingProposals::Forward(std::size_t max_bytes, Term term, NodeId leader) {
  ForwardedProposals batch{.term = term, .proposals = {}};
  const std::size_t urgent = urgent_queued();
  for (Proposal& proposal : urgent > 0 ? Queued(max_bytes, urgent) : Queued(max_bytes)) {
    batch.proposals.emplace_back(proposal.id, std::move(proposal.payload));
  }
  Sent(batch.proposals.size(), term, leader);
  return batch;
}

bool PendingProposals::Rejected(ProposalId id, Term term, RejectedFor reason) {
  if (id.origin != origin_ || !Holds(id.sequence)) return false;
  Slot& slot = At(id.sequence);
  // A peer can reject only a proposal that is currently forwarded in that term.
  if (slot.state != Slot::State::kSent || !slot.forwarded_to || slot.term != term) return false;
  const bool again =
      reason != RejectedFor::kLoad || slot.priority == Priority::kUrgent || ++slot.overloads < kMaxOverloads;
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
  slot.forwarded_to.reset();
  slot.state = Slot::State::kQueued;
  Enqueue(sequence);
}

void PendingProposals::RejectForLoad(std::size_t count, std::string_view detail) {
  RejectQueued(std::min(urgent_queued(), count), count, RaftError::kOverloaded, detail);
}

void PendingProposals::RejectExpiringBy(std::uint64_t tick) {
  std::size_t end = urgent_queued();
  while (end < queue_.size() && At(queue_[end]).deadline <= tick) ++end;
  RejectForLoad(end, "it has waited too long to be committed in time");
}

void PendingProposals::RejectQueued(std::size_t from, std::size_t to, RaftError error,
                                    std::string_view detail) {
  CAIRN_ASSERT(to <= queue_.size(), "rejected up to={} queued={}", to, queue_.size());
  for (std::size_t i = from; i < to; ++i) Fail(At(queue_[i]), error, detail);
  queue_.erase(queue_.begin() + static_cast<std::ptrdiff_t>(from),
               queue_.begin() + static_cast<std::ptrdiff_t>(to));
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
    if (slot.state == Slot::State::kQueued) std::erase(queue_, id.sequence);
    Fail(slot, RaftError::kUnknown, "another member wrote it into the log in its own way");
    DropFreeFront();
    return nullptr;
  }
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
  for (std::uint64_t at = first_; Sabotaged("send-again-what-may-be-in-the-log") && Holds(at); ++at) {
    if (At(at).forwarded_to == peer) Rejected({origin_, at}, At(at).term, RejectedFor::kNotLeading);
  }
  std::optional<Term> term;
  for (const Slot& slot : slots_) {
    if (slot.forwarded_to == peer) term = std::max(term.value_or(slot.term), slot.term);
  }
  if (!term) return;
  lost_connections_.push_back(
      {.peer = peer, .deadline = deadline, .before = first_ + slots_.size(), .term = *term});
}

void PendingProposals::FailWithoutLeader() {
  RejectQueued(0, queue_.size(), RaftError::kNoLeader, "no leader");
  FailSentIf([](std::uint64_t, const Slot&) { return true; }, RaftError::kUnknown, "the leader was lost");
}

void PendingProposals::Expire(std::uint64_t tick, RaftError why_queued) {
  for (const LostConnection& lost : lost_connections_) {
    if (lost.deadline > tick) continue;
    const auto concerned = [&](std::uint64_t sequence, const Slot& slot) {
      return sequence < lost.before && slot.forwarded_to == lost.peer && slot.term <= lost.term;
    };
    FailSentIf(concerned, Sabotaged("deny-a-write-that-may-come") ? RaftError::kLost : RaftError::kUnknown,
               "the connection to the leader was lost");
  }
  std::erase_if(lost_connections_, [&](const LostConnection& lost) { return lost.deadline <= tick; });

  // Deadlines never decrease, so the scan stops at the first one in the future.
  bool expired = false;
  for (Slot& slot : slots_) {
    if (slot.state == Slot::State::kFree) continue;
    if (slot.deadline > tick) break;
    if (slot.state == Slot::State::kQueued) {
      Fail(slot, why_queued, "no leader took the proposal in time");
    } else {
      Fail(slot, RaftError::kTimeout, "the proposal was not committed in time");
    }
    expired = true;
  }
  if (!expired) return;
  std::erase_if(queue_, [&](std::uint64_t sequence) { return At(sequence).state == Slot::State::kFree; });
  DropFreeFront();
}

void PendingProposals::FailAll(RaftError error, std::string_view detail) {
  queue_.clear();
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
  if (slot.state == Slot::State::kSent) sent_bytes_ -= slot.bytes;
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
      // The oldest proposal is the first of its priority.
      const std::size_t position = slots_.front().priority == Priority::kUrgent ? 0 : urgent_queued();
      RejectQueued(position, position + 1, RaftError::kOverloaded,
                   "no leader takes it, and many wait behind it");
    } else {
      Fail(slots_.front(), RaftError::kUnknown, "it got no response while many later proposals did");
      DropFreeFront();
    }
  }
}

void PendingProposals::DropFreeFront() {
  while (!slots_.empty() && slots_.front().state == Slot::State::kFree) {
    slots_.pop_front();
    ++first_;
  }
}

}  // namespace cairn::raft
