#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "raft/base/payload.h"
#include "raft/base/types.h"
#include "raft/core/core.h"
#include "raft/core/entry.h"
#include "raft/replica/fairness/delay_window.h"
#include "raft/replica/fairness/fair_queue.h"
#include "raft/replica/fairness/flow.h"
#include "raft/replica/group.h"
#include "raft/replica/ports.h"
#include "raft/replica/priority.h"

namespace cairn::raft {

// A proposal on its way from a member to the log of the leader of `term`, which may be the same member.
struct RoutedProposal {
  ProposalId id = {};
  Payload payload = {};
  Flow flow = {};
  std::size_t cost = 0;
  NodeId from = {};
  Term term = {};
  std::uint64_t deadline = 0;  // The tick from which an ordinary one is rejected.
};

// Tracks local proposals from arrival to response.
//
// A proposal is either queued (in no log, so it is safe to send or reject) or sent (given once to the leader
// of one term, so it may be in the log). A sent proposal ends in one of three ways:
//   - Its entry commits. Committed() returns the callback, for the applier to call.
//   - An entry of a later term commits first. Terms never decrease along the log, so the proposal can no
//     longer commit and fails with kLost. A forwarded one still has its payload and is requeued instead.
//   - Its outcome is not known in time: kUnknown or kTimeout.
//
// Responses accumulate until TakeResponses(); no callback runs in here, so callbacks may propose again. Not
// thread-safe; owned by Replica.
class PendingProposals {
 public:
  struct Limits {
    std::size_t count = 0;
    std::size_t bytes = 0;
  };
  struct Response {
    ProposeDone done;
    absl::Status status;
  };
  // What decides a proposal's place in the queue.
  struct Class {
    Priority priority = Priority::kOrdinary;
    Flow flow = {};
    std::size_t cost = 1;

    // The window does not limit urgent proposals, so they must not fill it.
    [[nodiscard]] std::size_t window_cost() const { return priority == Priority::kUrgent ? 0 : cost; }
  };
  struct Next {
    Flow flow;
    std::size_t bytes = 0;
  };

  PendingProposals(std::uint64_t origin, const Limits& limits);

  // Queues the proposal. At a limit, it or queued ones of a heavier flow fail with kOverloaded. May evict a
  // stuck proposal that many later ones have overtaken (kUnknown if it was sent). `deadline` is in ticks.
  // REQUIRES: deadlines never decrease.
  void Add(Payload payload, ProposeDone done, std::uint64_t deadline, const Class& kind);

  // The id that AddSent() will use.
  [[nodiscard]] ProposalId next_id() const { return {.origin = origin_, .sequence = first_ + slots_.size()}; }

  // Tracks an entry that bypassed the queue and was appended locally in `term` with next_id().
  void AddSent(Term term, ProposeDone done, std::uint64_t deadline);

  // Fails a proposal without queueing it.
  void Reject(ProposeDone done, absl::Status status);

  // The queued proposal of `priority` whose turn it is.
  [[nodiscard]] std::optional<Next> Peek(Priority priority);
  // Marks that proposal as sent to `leader`, which may be this member. REQUIRES: there is one.
  [[nodiscard]] RoutedProposal Send(Priority priority, Term term, NodeId leader);
  // A proposal sent to this member is now in its log, and will not be sent again.
  void Appended(ProposalId id);

  // Whether further proposals would only wait in the leader's queue.
  [[nodiscard]] bool window_full() const { return sent_cost_ >= window_.size(); }
  void ResetWindow() { window_.Reset(); }
  void BeginTurn(MonotonicTime now, std::uint64_t allowed_delay_ms) {
    now_ = now;
    allowed_delay_ms_ = allowed_delay_ms;
  }

  // Handles the rejection of a proposal forwarded in `term`, and returns whether it was requeued. It is in no
  // log, so resending is safe. An ordinary proposal fails with kOverloaded after too many rejections for
  // load, or after one by this member. A late rejection from an earlier term is ignored.
  enum class RejectedFor : std::uint8_t { kNotLeading, kLoad, kOwnLoad };
  bool Rejected(ProposalId id, Term term, RejectedFor reason);

  // Fails the queued ordinary proposals whose deadline is at most `tick` with kOverloaded.
  void RejectExpiringBy(std::uint64_t tick);

  // Call for every committed entry, in order. Returns the callback of its local proposal, if any. The entry
  // is not trusted: if it names a proposal not sent in its term, that fails with kUnknown and counts in
  // contradictions(). A term's first entry resolves the proposals sent in earlier terms.
  ProposeDone Committed(const EntryId& entry, ProposalId id);

  // A snapshot covers the entries up to `last`. Proposals sent up to its term fail with kUnknown.
  void Skipped(const EntryId& last);

  // Proposals already forwarded to `peer` fail with kUnknown unless they are resolved by `deadline`.
  void ConnectionLost(NodeId peer, std::uint64_t deadline);

  // Fails queued proposals with kNoLeader and sent ones with kUnknown.
  void FailWithoutLeader();

  // Fails expired proposals: queued ones with `why_queued`, sent ones with kTimeout.
  void Expire(std::uint64_t tick, RaftError why_queued);
  void FailAll(RaftError error, std::string_view detail);

  [[nodiscard]] std::vector<Response> TakeResponses();

  [[nodiscard]] std::size_t count() const { return count_; }
  [[nodiscard]] std::size_t sent_bytes() const { return sent_bytes_; }
  [[nodiscard]] std::uint64_t contradictions() const { return contradictions_; }

 private:
  // Legal combinations: kFree: nothing else is set. kQueued: `done`. kSent: `done`, `term`.
  struct Slot {
    enum class State : std::uint8_t { kFree, kQueued, kSent } state = State::kFree;
    Class kind;
    MonotonicTime sent_at;
    std::size_t sent_behind = 0;         // The cost in flight at that time.
    Term term;                           // The term in which it was sent.
    std::optional<NodeId> forwarded_to;  // Empty if it was appended locally.
    std::uint8_t overloads = 0;          // Rejections for load so far.
    std::size_t bytes = 0;
    std::uint64_t deadline = 0;
    Payload payload;  // Kept until appended locally, to resend a rejected or lost forward.
    ProposeDone done;
  };
  struct LostConnection {
    NodeId peer;
    std::uint64_t deadline;
    std::uint64_t before;  // First sequence number assigned after the loss.
    Term term;             // Proposals of later terms were sent after the loss.
  };

  Slot& At(std::uint64_t sequence) { return slots_[sequence - first_]; }
  [[nodiscard]] const Slot& At(std::uint64_t sequence) const { return slots_[sequence - first_]; }
  [[nodiscard]] bool Holds(std::uint64_t sequence) const;
  FairQueue<std::uint64_t>& QueueOf(Priority priority);
  [[nodiscard]] bool IsFull(Priority priority, std::size_t more_bytes) const;
  void Enqueue(std::uint64_t sequence);
  // REQUIRES: the proposal was forwarded, and that attempt can never commit.
  void Requeue(std::uint64_t sequence);
  // Call when an entry of `term` commits: pending attempts of earlier terms never will.
  void SettleTermsBefore(Term term);
  // Fails the queued proposals whose deadline is at most `tick`.
  void RejectQueued(Priority priority, std::uint64_t tick, RaftError error, std::string_view detail);
  ProposeDone Free(Slot& slot);
  void Fail(Slot& slot, RaftError error, std::string_view detail);
  // `matches` is given (sequence, slot).
  template <typename Predicate>
  void FailSentIf(Predicate matches, RaftError error, std::string_view detail);
  void DropFreeFront();
  // Fails the oldest proposal while the window is full.
  void EvictStuckFront();

  const std::uint64_t origin_;
  const Limits limits_;

  // A sliding window: slots_[i] has the sequence number first_ + i. The front slot is never free.
  std::deque<Slot> slots_;
  std::uint64_t first_ = 1;
  // Sequences of the queued slots, pushed in ascending order. While they are stale, QueueOf() rebuilds them.
  FairQueue<std::uint64_t> urgent_{kCostQuantum};
  FairQueue<std::uint64_t> ordinary_{kCostQuantum};
  bool queues_stale_ = false;
  DelayWindow window_;
  MonotonicTime now_;
  std::uint64_t allowed_delay_ms_ = 0;  // For window_.

  std::size_t count_ = 0;  // Slots that are not free.
  std::size_t bytes_ = 0;  // The payload bytes of those slots.
  std::size_t sent_bytes_ = 0;
  std::size_t sent_cost_ = 0;
  std::uint64_t contradictions_ = 0;
  Term last_committed_term_;
  std::vector<LostConnection> lost_connections_;
  std::vector<Response> responses_;
};

}  // namespace cairn::raft
