#include "raft/replica/requests/leader_queue.h"

#include <algorithm>

#include "raft/base/assert.h"
#include "raft/base/probe.h"

namespace cairn::raft {
namespace {

// Limits the ordinary proposals of one turn. They form one write, which a slow disk must complete before it
// counts as stalled.
constexpr std::size_t kProposedBytes = 4 << 20;

constexpr std::size_t kMinLogWindow = 128 << 10;
// The delay that a backlog in the log may add. The shorter one costs throughput, because batches are smaller.
constexpr std::uint64_t kLogDelayMs = 50;
constexpr std::uint64_t kLogDelayWithQuietFlowsMs = 3;

}  // namespace

LeaderQueue::LeaderQueue(const ReplicaOptions& options, Core& core, const QuietFlows& quiet)
    : options_(options), core_(core), quiet_(quiet), window_(kMinLogWindow) {}

void LeaderQueue::Add(Priority priority, RoutedProposal proposal) {
  // A proposal may be appended only in the term that it names: its member infers the outcome from that term.
  if (!LeadsIn(proposal.term)) return Reject(proposal, ProposeRejection::kNotLeader);
  Lane& lane = priority == Priority::kUrgent ? urgent_ : ordinary_;
  lane.forwarded_bytes += ForwardedBytesOf(proposal);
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
}

std::vector<RoutedProposal> LeaderQueue::Select(const Turn& turn) {
  UpdateWindow(turn);
  RejectForLoad(turn);
  std::vector<RoutedProposal> selected;
  if (turn.too_far_behind) return selected;
  // Reserve a share, so that urgent proposals cannot starve ordinary ones.
  const std::size_t reserved = turn.budget.entries / 4;
  LogBudget budget{.entries = turn.budget.entries - reserved};
  SelectFrom(urgent_, budget, selected);
  budget = {.entries = reserved + budget.entries, .bytes = std::min(turn.budget.bytes, kProposedBytes)};
  SelectFrom(ordinary_, budget, selected);
  SelectFrom(urgent_, budget, selected);
  return selected;
}

void LeaderQueue::UpdateWindow(const Turn& turn) {
  auto batch = std::ranges::partition_point(
      unapplied_, [](const Batch& each) { return each.sample.committed.has_value(); });
  for (; batch != unapplied_.end() && batch->last <= turn.committed; ++batch)
    batch->sample.committed = turn.now;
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
    lane.forwarded_bytes -= ForwardedBytesOf(proposal);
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

void LeaderQueue::RejectRemoved(Lane& lane, const RoutedProposal& proposal, ProposeRejection reason) {
  lane.forwarded_bytes -= ForwardedBytesOf(proposal);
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

}  // namespace cairn::raft
