#include "raft/replica/forwards.h"

#include <algorithm>
#include <cstddef>
#include <iterator>

#include "raft/base/probe.h"

namespace cairn::raft {
namespace {

std::size_t BytesOf(const Payload& payload) { return sizeof(Proposal) + payload.size(); }

}  // namespace

void Forwards::Add(NodeId from, ForwardedProposals batch) {
  for (const auto& [id, payload] : batch.proposals) bytes_ += BytesOf(payload);
  arrived_.push_back({.from = from, .batch = std::move(batch)});
}

std::vector<Forwards::Refusal> Forwards::ProposeTo(Core& core, ClusterTime now, Room room,
                                                   std::size_t& entries) {
  std::vector<Refusal> refusals;
  for (Arrived& arrived : std::exchange(arrived_, {})) {
    const Term term = arrived.batch.term;
    const bool leads = core.is_leader() && core.term() == term;
    std::size_t count = arrived.batch.proposals.size() - arrived.taken;
    if (leads && room == Room::kEnough && count > entries) {
      CAIRN_PROBE("replica_forward_waits_for_the_applier");
      count = entries;
    }
    std::vector<Proposal> proposals = Take(count, arrived);
    std::vector<ProposalId> ids;
    ids.reserve(proposals.size());
    std::ranges::transform(proposals, std::back_inserter(ids), &Proposal::id);
    const NodeId from = arrived.from;
    if (arrived.taken < arrived.batch.proposals.size()) arrived_.push_back(std::move(arrived));

    // Each was sent once and names the term: whoever leads in another cannot know what the sender hopes for.
    ProposeResult result{.accepted = 0, .refusal = ProposeRefusal::kNotLeader};
    if (leads) {
      result.refusal = ProposeRefusal::kOverloaded;
      if (room == Room::kEnough) result = core.Propose(proposals, now);
    }
    entries -= result.accepted;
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
