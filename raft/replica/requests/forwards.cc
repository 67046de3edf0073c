#include "raft/replica/requests/forwards.h"

#include <algorithm>
#include <cstddef>
#include <iterator>

#include "raft/base/probe.h"

namespace cairn::raft {
namespace {

std::size_t BytesOf(const Payload& payload) { return sizeof(Proposal) + payload.size(); }

}  // namespace

void Forwards::Add(NodeId from, ForwardedProposals batch, std::uint64_t tick) {
  for (const auto& [id, payload] : batch.proposals) bytes_ += BytesOf(payload);
  arrived_.push_back({.from = from, .batch = std::move(batch), .tick = tick});
}

std::vector<Forwards::Refusal> Forwards::ProposeTo(Core& core, ClusterTime now, std::uint64_t refused_before,
                                                   LogRoom& room) {
  std::vector<Refusal> refusals;
  for (Arrived& arrived : std::exchange(arrived_, {})) {
    const Term term = arrived.batch.term;
    const bool leads = core.is_leader() && core.term() == term;
    const bool wanted = arrived.tick >= refused_before;
    const std::size_t left = arrived.batch.proposals.size() - arrived.taken;
    const std::size_t count = leads && wanted ? Fit(arrived, room) : left;
    if (count < left) CAIRN_PROBE("replica_forward_waits_for_the_applier");
    std::vector<Proposal> proposals = Take(count, arrived);
    std::vector<ProposalId> ids;
    ids.reserve(proposals.size());
    std::ranges::transform(proposals, std::back_inserter(ids), &Proposal::id);
    const NodeId from = arrived.from;
    if (arrived.taken < arrived.batch.proposals.size()) arrived_.push_back(std::move(arrived));

    // A batch may be appended only in the term that it names: the sender infers the outcome from that term.
    ProposeResult result{.accepted = 0, .refusal = ProposeRefusal::kNotLeader};
    if (leads) {
      result.refusal = ProposeRefusal::kOverloaded;
      if (wanted) result = core.Propose(proposals, now);
    }
    if (result.accepted == ids.size()) continue;
    CAIRN_PROBE("replica_forward_refused");
    ids.erase(ids.begin(), ids.begin() + static_cast<std::ptrdiff_t>(result.accepted));
    refusals.push_back({.to = from,
                        .refused = {.term = term,
                                    .proposals = std::move(ids),
                                    .overloaded = result.refusal == ProposeRefusal::kOverloaded}});
  }
  return refusals;
}

std::size_t Forwards::Fit(const Arrived& arrived, LogRoom& room) {
  std::size_t end = arrived.taken;
  for (; end < arrived.batch.proposals.size() && !room.empty(); ++end) {
    room.Take(arrived.batch.proposals[end].second.size());
  }
  return end - arrived.taken;
}

std::vector<Proposal> Forwards::Take(std::size_t count, Arrived& arrived) {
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
