#include "raft/replica/requests/admission.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <utility>
#include <vector>

#include "raft/base/assert.h"
#include "raft/base/probe.h"
#include "raft/core/quorum.h"

namespace cairn::raft {
namespace {

// Limits the ordinary proposals of one turn. They form one write, which a slow disk must complete before it
// counts as stalled.
constexpr std::size_t kProposedBytes = 4 << 20;

constexpr std::size_t kMinLogWindow = 128 << 10;
// The delay that a backlog in the log may add. The shorter one costs throughput, because batches are smaller.
constexpr std::uint64_t kLogDelayMs = 50;
constexpr std::uint64_t kLogDelayWithQuietFlowsMs = 3;

// Proposals of this size gain nothing from a larger batch.
constexpr std::size_t kLargeBatchBytes = 256 << 10;
// Commits that take this long wait for a distant peer or a slow disk. Several batches must then be in flight.
constexpr std::uint64_t kSlowCommitMs = 25;

}  // namespace

LeaderQueue::LeaderQueue(const ReplicaOptions& options, Core& core, const QuietFlows& quiet)
    : options_(options), core_(core), quiet_(quiet), window_(kMinLogWindow) {}

void LeaderQueue::Add(Priority priority, RoutedProposal proposal) {
  // A proposal may be appended only in the term that it names: its member infers the outcome from that term.
  if (!LeadsIn(proposal.term)) return Reject(proposal, ProposeRejection::kNotLeader);
  Lane& lane = priority == Priority::kUrgent ? urgent_ : ordinary_;
  lane.forwarded_bytes += ForwardedBytesOf(proposal);
  lane.payload_bytes += proposal.payload.size();
  // A member that names no flows gets the share of one connection.
  Flow flow = proposal.flow;
  if (flow.connection == 0) flow.connection = static_cast<std::uint32_t>(proposal.from.value());
  const std::size_t cost = proposal.cost;
  if (priority == Priority::kUrgent)
    proposal.cost = 0;  // The window does not limit it, so it must not fill it.
  lane.waiting.Push(flow, cost, std::move(proposal));
}

void LeaderQueue::NewLeader() {
  const auto stale = [this](const RoutedProposal& proposal) { return !LeadsIn(proposal.term); };
  for (Lane* lane : {&urgent_, &ordinary_}) {
    for (const RoutedProposal& proposal : lane->waiting.RemoveIf(stale))
      RejectRemoved(*lane, proposal, ProposeRejection::kNotLeader);
  }
  window_.Reset();
  unapplied_.clear();
  unapplied_cost_ = 0;
  held_until_.reset();
}

std::vector<RoutedProposal> LeaderQueue::Select(const Turn& turn) {
  UpdateWindow(turn);
  RejectForLoad(turn);
  std::vector<RoutedProposal> selected;
  held_until_ = HoldUntil(turn);
  if (held_until_) CAIRN_PROBE("replica_proposals_wait_for_a_commit");
  if (turn.too_far_behind || held_until_) return selected;
  // Reserve a share, so that urgent proposals cannot starve ordinary ones.
  const std::size_t reserved = turn.budget.entries / 4;
  LogBudget budget{.entries = turn.budget.entries - reserved};
  SelectFrom(urgent_, budget, selected);
  budget = {.entries = reserved + budget.entries, .bytes = std::min(turn.budget.bytes, kProposedBytes)};
  SelectFrom(ordinary_, budget, selected);
  SelectFrom(urgent_, budget, selected);
  return selected;
}

// A batch costs every member wake-ups, packets and a sync, however few proposals it has. So the next one
// leaves when the last has committed, which makes it as large as the load requires and carries the commit
// index.
std::optional<MonotonicTime> LeaderQueue::HoldUntil(const Turn& turn) const {
  if (ordinary_.waiting.empty() || !urgent_.waiting.empty() || ordinary_.payload_bytes >= kLargeBatchBytes)
    return std::nullopt;
  // On a network disk, writes already gather during each sync, and a hold would only add its time.
  if (turn.log_is_slow) return std::nullopt;
  // The core's index, since the turn's does not count the acknowledgements that have just arrived.
  if (unapplied_.empty() || unapplied_.back().last <= core_.commit() || last_commit_ms_ >= kSlowCommitMs)
    return std::nullopt;
  const MonotonicTime end{unapplied_.back().sample.began.value() +
                          static_cast<std::uint64_t>(options_.max_batch_hold.count())};
  return turn.now < end ? std::optional(end) : std::nullopt;
}

void LeaderQueue::UpdateWindow(const Turn& turn) {
  auto batch = std::ranges::partition_point(
      unapplied_, [](const Batch& each) { return each.sample.committed.has_value(); });
  for (; batch != unapplied_.end() && batch->last <= turn.committed; ++batch) {
    batch->sample.committed = turn.now;
    last_commit_ms_ = turn.now.value() - batch->sample.began.value();
  }
  for (; !unapplied_.empty() && unapplied_.front().last <= turn.applied; unapplied_.pop_front()) {
    const DelayWindow::Sample& sample = unapplied_.front().sample;
    window_.Completed(sample, turn.now, quiet_.any() ? kLogDelayWithQuietFlowsMs : kLogDelayMs);
    unapplied_cost_ -= sample.cost;
  }
}

void LeaderQueue::RejectForLoad(const Turn& turn) {
  if (std::exchange(expired_at_, turn.tick) != turn.tick || turn.too_far_behind) {
    const auto rejected = [&](const RoutedProposal& proposal) {
      return proposal.deadline <= turn.tick || (turn.too_far_behind && !quiet_.Contains(proposal.flow));
    };
    for (const RoutedProposal& proposal : ordinary_.waiting.RemoveIf(rejected))
      RejectRemoved(ordinary_, proposal, ProposeRejection::kOverloaded);
  }
  if (!turn.budget.empty() && !turn.too_far_behind) return;
  // Followers time out on queued proposals and send more, so each lane needs its own bound.
  for (Lane* lane : {&urgent_, &ordinary_}) {
    while (lane->forwarded_bytes > options_.max_unapplied_bytes)
      RejectRemoved(*lane, lane->waiting.RemoveHeaviest(), ProposeRejection::kOverloaded);
  }
}

void LeaderQueue::SelectFrom(Lane& lane, LogBudget& budget, std::vector<RoutedProposal>& selected) {
  std::size_t in_flight = unapplied_cost_;
  while (!lane.waiting.empty()) {
    if (budget.empty()) {
      CAIRN_PROBE("replica_proposals_wait_for_the_applier");
      return;
    }
    if (&lane == &ordinary_ && in_flight >= window_.size() && !quiet_.Contains(lane.waiting.front().flow))
      return;
    const RoutedProposal& proposal = selected.emplace_back(lane.waiting.Pop());
    Removed(lane, proposal);
    budget.Take(proposal.payload.size());
    in_flight += proposal.cost;
  }
}

std::size_t LeaderQueue::Append(std::vector<RoutedProposal>& selected, const Turn& turn, ClusterTime time) {
  std::vector<Proposal> proposals;
  proposals.reserve(selected.size());
  for (RoutedProposal& each : selected) {
    CAIRN_ASSERT(each.term == core_.term(), "sent in term={} appended in term={}", each.term, core_.term());
    proposals.push_back({.id = each.id, .payload = std::move(each.payload)});
  }
  const ProposeResult result = core_.Propose(proposals, time);
  DelayWindow::Sample sample{.began = turn.now};
  for (std::size_t i = 0; i < result.accepted; ++i) {
    if (selected[i].cost > 0) sample.ahead = unapplied_cost_;
    sample.cost += selected[i].cost;
    unapplied_cost_ += selected[i].cost;
  }
  if (sample.cost > 0)
    unapplied_.push_back({.last = Index{turn.log_end.value() + result.accepted}, .sample = sample});
  for (std::size_t i = result.accepted; i < selected.size(); ++i) Reject(selected[i], result.rejection);
  // Proposals behind a rejected proposal must not overtake it.
  while (result.accepted < selected.size() && !ordinary_.waiting.empty())
    RejectRemoved(ordinary_, ordinary_.waiting.RemoveOldest(), result.rejection);
  return result.accepted;
}

void LeaderQueue::Removed(Lane& lane, const RoutedProposal& proposal) const {
  CAIRN_ASSERT(lane.payload_bytes >= proposal.payload.size(), "waiting={}", lane.payload_bytes);
  lane.forwarded_bytes -= ForwardedBytesOf(proposal);
  lane.payload_bytes -= proposal.payload.size();
}

void LeaderQueue::RejectRemoved(Lane& lane, const RoutedProposal& proposal, ProposeRejection reason) {
  Removed(lane, proposal);
  Reject(proposal, reason);
}

void LeaderQueue::Reject(const RoutedProposal& proposal, ProposeRejection reason) {
  const bool overloaded = reason == ProposeRejection::kOverloaded;
  auto message = std::ranges::find_if(rejections_, [&](const Rejection& each) {
    return each.to == proposal.from && each.rejected.term == proposal.term &&
           each.rejected.overloaded == overloaded;
  });
  if (message == rejections_.end()) {
    message = rejections_.insert(
        message, {.to = proposal.from,
                  .rejected = {.term = proposal.term, .proposals = {}, .overloaded = overloaded}});
  }
  message->rejected.proposals.push_back(proposal.id);
}

std::size_t LeaderQueue::ForwardedBytesOf(const RoutedProposal& proposal) const {
  return proposal.from == options_.core.self ? 0 : sizeof(proposal) + proposal.payload.size();
}

namespace {

// Limits one ForwardedProposals message. One proposal always fits.
constexpr std::size_t kMaxForwardBytes = 1 << 20;

// The delay that a member's sent proposals may add. It is longer than the log's, so that the leader has flows
// to choose from.
constexpr std::uint64_t kSendDelayMs = 150;
constexpr std::uint64_t kSendDelayWithQuietFlowsMs = 20;

// Backoff before retrying a leader that rejected a forward.
constexpr std::uint64_t kRejectedPauseTicks = 4;

Priority PriorityOfBatch(const ForwardedProposals& batch, PriorityOf priority_of) {
  for (const auto& [id, payload] : batch.proposals) {
    if (priority_of(payload.bytes()) == Priority::kOrdinary) return Priority::kOrdinary;
  }
  return Priority::kUrgent;
}

}  // namespace

std::size_t Admission::Arrived(Priority priority, Flow flow, const Payload& command) {
  const std::size_t cost = CostOf(command.size(), parts_.options.keys_of(command.bytes()));
  // The keepalives of an idle client are no reason to slow a bulk load.
  if (priority == Priority::kOrdinary) quiet_.Record(flow, cost);
  return cost;
}

void Admission::Forwarded(NodeId from, ForwardedProposals batch, std::uint64_t tick) {
  const Priority priority = PriorityOfBatch(batch, parts_.options.priority_of);
  batch.flows.resize(batch.proposals.size());
  for (std::size_t i = 0; i < batch.proposals.size(); ++i) {
    auto& [id, payload] = batch.proposals[i];
    const std::size_t cost = Arrived(priority, batch.flows[i], payload);
    // A proposal may arrive with a third of its timeout left (Replica::Tick()), and needs part of that to
    // commit.
    leader_queue_.Add(priority, {.id = id,
                                 .payload = std::move(payload),
                                 .flow = batch.flows[i],
                                 .cost = cost,
                                 .from = from,
                                 .term = batch.term,
                                 .deadline = tick + timeout_ticks_ / 6 + 1});
  }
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

void Admission::NewLeader() {
  paused_until_ = 0;
  parts_.own.ResetWindow();
  leader_queue_.NewLeader();
}

bool Admission::Admit(const Turn& turn) {
  quiet_.Advance(turn.now);
  parts_.own.BeginTurn(turn.now, quiet_.any() ? kSendDelayWithQuietFlowsMs : kSendDelayMs);
  DeliverRejections(turn.tick);  // First, so that requeued proposals precede the later ones of their flows.
  if (const std::optional<NodeId> leader = parts_.core.leader(); leader && !IsPaused(turn.tick)) {
    for (const Priority priority : {Priority::kUrgent, Priority::kOrdinary})
      parts_.core.is_leader() ? QueueOwn(priority) : ForwardTo(*leader, priority);
  }
  if (parts_.core.is_leader()) Append(turn);
  DeliverRejections(turn.tick);
  return std::exchange(sent_, false);
}

bool Admission::MaySend(Priority priority) {
  const std::optional<PendingProposals::Next> next = parts_.own.Peek(priority);
  if (!next || priority == Priority::kUrgent) return next.has_value();
  const std::size_t limit = parts_.options.max_sent_bytes;
  if (parts_.own.sent_bytes() < limit && !parts_.own.window_full()) return true;
  return parts_.own.sent_bytes() < BoundFor(Priority::kUrgent, limit) && quiet_.Contains(next->flow);
}

void Admission::QueueOwn(Priority priority) {
  const NodeId self = parts_.options.core.self;
  while (MaySend(priority)) {
    RoutedProposal proposal = parts_.own.Send(priority, parts_.core.term(), self);
    proposal.from = self;
    proposal.deadline -= timeout_ticks_ / 3;  // As in Replica::Tick().
    leader_queue_.Add(priority, std::move(proposal));
  }
}

void Admission::ForwardTo(NodeId leader, Priority priority) {
  while (MaySend(priority)) {
    const bool urgent = priority == Priority::kUrgent;
    const std::size_t limit = urgent ? kMaxForwardBytes : std::min(kMaxForwardBytes, LinkBudget());
    if (limit == 0) return;
    ForwardedProposals batch{.term = parts_.core.term(), .proposals = {}, .urgent = urgent};
    std::size_t bytes = 0;
    do {
      RoutedProposal proposal = parts_.own.Send(priority, batch.term, leader);
      bytes += proposal.payload.size();
      batch.proposals.emplace_back(proposal.id, std::move(proposal.payload));
      batch.flows.push_back(proposal.flow);
    } while (MaySend(priority) && bytes + parts_.own.Peek(priority)->bytes <= limit);
    parts_.metrics.proposals_forwarded.fetch_add(batch.proposals.size(), std::memory_order_relaxed);
    sent_ = true;
    parts_.peers.Send(leader, std::move(batch));
  }
}

// The bytes of ordinary proposals that the network takes now: the link to the leader, or the leader's links
// to its fastest majority. The others stay in the fair queues, where lease renewals and quiet clients can
// overtake them, and where a rejection is still certain. Missing streams set no limit, since the usual rules
// for a lost peer apply then.
std::size_t Admission::LinkBudget() const {
  constexpr std::size_t kUnlimited = std::numeric_limits<std::size_t>::max();
  if (!parts_.core.is_leader()) return parts_.peers.LinkTo(*parts_.core.leader()).budget.value_or(kUnlimited);
  // A missing stream ranks below a full one.
  const std::uint64_t rank = QuorumReached(parts_.core.config(), [this](NodeId id) -> std::uint64_t {
    if (id == parts_.options.core.self) return kUnlimited;
    const std::optional<std::size_t> budget = parts_.peers.LinkTo(id).budget;
    return budget ? *budget + 1 : 0;
  });
  return rank == 0 ? kUnlimited : rank - 1;
}

void Admission::Append(Turn turn) {
  if (leader_queue_.has_ordinary()) turn.budget.bytes = std::min(turn.budget.bytes, LinkBudget());
  std::vector<RoutedProposal> selected = leader_queue_.Select(turn);
  // Return before reading the clock: ClusterClock::Propose() permanently discards time above its cap.
  if (selected.empty()) return;
  const std::size_t appended = leader_queue_.Append(selected, turn, parts_.clock.TimeForProposal(turn.now));
  for (std::size_t i = 0; i < appended; ++i) {
    if (selected[i].from == parts_.options.core.self) parts_.own.Appended(selected[i].id);
  }
}

void Admission::DeliverRejections(std::uint64_t tick) {
  using enum PendingProposals::RejectedFor;
  for (auto& [to, rejected] : leader_queue_.TakeRejections()) {
    if (to != parts_.options.core.self) {
      CAIRN_PROBE("replica_forward_refused");
      sent_ = true;
      parts_.peers.Send(to, std::move(rejected));
      continue;
    }
    for (const ProposalId& id : rejected.proposals) {
      // Requeued proposals wait for the next leader, or for this one if its transfer fails.
      if (parts_.own.Rejected(id, rejected.term, rejected.overloaded ? kOwnLoad : kNotLeading))
        paused_until_ = tick + 1;
    }
  }
}

}  // namespace cairn::raft
