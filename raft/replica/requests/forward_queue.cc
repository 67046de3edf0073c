#include "raft/replica/requests/forward_queue.h"

#include <algorithm>
#include <cstddef>
#include <iterator>

#include "raft/base/probe.h"

namespace cairn::raft {
namespace {

std::size_t BytesOf(const Payload& payload) { return sizeof(Proposal) + payload.size(); }

}  // namespace

void ForwardQueue::Add(NodeId from, ForwardedProposals batch, std::uint64_t tick) {
  for (const auto& [id, payload] : batch.proposals) bytes_ += BytesOf(payload);
  arrived_.push_back({.from = from, .batch = std::move(batch), .tick = tick});
}

std::vector<ForwardQueue::Rejection> ForwardQueue::ProposeTo(Core& core, ClusterTime now,
                                                             std::uint64_t rejected_before,
                                                             LogBudget& budget) {
  std::vector<Rejection> rejections;
  for (QueuedBatch& arrived : std::exchange(arrived_, {})) {
    const Term term = arrived.batch.term;
    const bool leads = core.is_leader() && core.term() == term;
    const bool wanted = arrived.tick >= rejected_before;
    const std::size_t left = arrived.batch.proposals.size() - arrived.taken;
    const std::size_t count = leads && wanted ? Fit(arrived, budget) : left;
    if (count < left) CAIRN_PROBE("replica_forward_waits_for_the_applier");
    std::vector<Proposal> proposals = Take(count, arrived);
    std::vector<ProposalId> ids;
    ids.reserve(proposals.size());
    std::ranges::transform(proposals, std::back_inserter(ids), &Proposal::id);
    const NodeId from = arrived.from;
    if (arrived.taken < arrived.batch.proposals.size()) arrived_.push_back(std::move(arrived));

    // A batch may be appended only in the term that it names: the sender infers the outcome from that term.
    ProposeResult result{.accepted = 0, .rejection = ProposeRejection::kNotLeader};
    if (leads) {
      result.rejection = ProposeRejection::kOverloaded;
      if (wanted) result = core.Propose(proposals, now);
    }
    if (result.accepted == ids.size()) continue;
    CAIRN_PROBE("replica_forward_refused");
    ids.erase(ids.begin(), ids.begin() + static_cast<std::ptrdiff_t>(result.accepted));
    rejections.push_back({.to = from,
                          .rejected = {.term = term,
                                       .proposals = std::move(ids),
                                       .overloaded = result.rejection == ProposeRejection::kOverloaded}});
  }
  return rejections;
}

std::size_t ForwardQueue::Fit(const QueuedBatch& arrived, LogBudget& budget) {
  std::size_t end = arrived.taken;
  for (; end < arrived.batch.proposals.size() && !budget.empty(); ++end) {
    budget.Take(arrived.batch.proposals[end].second.size());
  }
  return end - arrived.taken;
}

std::vector<Proposal> ForwardQueue::Take(std::size_t count, QueuedBatch& arrived) {
  std::vector<Proposal> proposals;
  proposals.reserve(count);
  for (; proposals.size() < count; ++arrived.taken) {
    auto& [id, payload] = arrived.batch.proposals[arrived.taken];
    bytes_ -= BytesOf(payload);
    proposals.push_back({.id = id, .payload = std::move(payload)});
  }
  return proposals;
}

}  // namespace cairn::raft
