#include "tests/sim/membership_invariants.h"

#include <algorithm>
#include <span>
#include <utility>
#include <variant>

#include "raft/base/assert.h"
#include "raft/core/core_state.h"
#include "raft/core/quorum.h"

namespace cairn::sim {
namespace {

// A leader notices a failure within two election timeouts, which are 60 ticks.
constexpr std::uint64_t kTicksToNoticeFailure = 65;
// 10 s, less what drift and small clock jumps can take.
constexpr std::uint64_t kTicksBeforeDisplacement = 800;

}  // namespace

void MembershipInvariants::Started(raft::NodeId id) {
  running_[id] = {};
  for (const auto& [other, process] : running_) {
    for (const std::weak_ptr<Request>& each : process.requests) {
      if (const auto request = each.lock()) request->have_run.insert(id);
    }
  }
}

std::shared_ptr<MembershipInvariants::Request> MembershipInvariants::ChangeRequested(raft::NodeId id) {
  auto request = std::make_shared<Request>();
  for (const auto& [each, process] : running_) request->have_run.insert(each);
  std::erase_if(running_[id].requests, [](const auto& each) { return each.expired(); });
  running_[id].requests.push_back(request);
  return request;
}

// A member that fails after the request is a fault like any other. One that was down all along must not
// count.
void MembershipInvariants::CheckQuorumRuns(raft::NodeId id, const raft::MemberConfig& after) {
  const auto& requests = running_[id].requests;
  const auto oldest = std::ranges::find_if(requests, [](const auto& each) { return !each.expired(); });
  CAIRN_ASSERT(oldest != requests.end(), "member {} appends a change that nobody has asked for", id);
  const std::shared_ptr<Request> request = oldest->lock();
  CAIRN_ASSERT(
      raft::QuorumAgrees(after, [&](raft::NodeId voter) { return request->have_run.contains(voter); }),
      "member {} changes to {} voters, of which no quorum runs", id, after.voters.size());
}

void MembershipInvariants::OnReceive(raft::NodeId id, raft::NodeId from, const raft::RaftMessage& message) {
  Process& process = running_[id];
  const auto* reply = std::get_if<raft::AppendReply>(&message.body);
  if (message.term != process.led ||
      (reply == nullptr && !std::holds_alternative<raft::HeartbeatReply>(message.body)))
    return;
  Peer& peer = process.peers[from];
  peer.responded_at = process.ticks;
  if (reply != nullptr && reply->accepted) peer.acknowledged = std::max(peer.acknowledged, reply->match);
}

void MembershipInvariants::PlanBegins(raft::NodeId id, std::uint64_t committed) {
  running_[id].committed_at_plan = committed;
  running_[id].sizes_at_plan = store_.declared_sizes().size();
}

void MembershipInvariants::OnOutput(raft::NodeId id, const raft::Core& core, const raft::Output& output) {
  if (!core.is_leader()) return;
  if (Process& leader = running_[id]; std::exchange(leader.led, core.term()) != core.term()) {
    leader.ticks = 0;
    leader.peers.clear();
  }
  for (const raft::Entry& entry : output.entries) {
    if (entry.kind != raft::EntryKind::kMembership || entry.id.term != core.term()) continue;
    const raft::MemberConfig& before = raft::Inspect(core).configs.At(Previous(entry.id.index));
    const raft::MemberConfig& after = raft::Inspect(core).configs.At(entry.id.index);
    if (before.joint()) continue;
    if (after.voters != before.voters) CheckQuorumRuns(id, after);
    if (store_.declared_sizes().empty()) continue;
    CAIRN_ASSERT(before == running_[id].config_at_plan,
                 "member {} appends change {}, which it planned without the previous one", id,
                 entry.id.index);
    if (!running_[id].plan_is_operators) CheckSize(id, before.voters.size(), after.voters.size());
    CheckChange(id, before, after);
  }
}

void MembershipInvariants::CheckSize(raft::NodeId id, std::size_t before, std::size_t after) {
  const std::size_t first = std::max<std::size_t>(running_[id].sizes_at_plan, 1) - 1;
  const auto [least, most] = std::ranges::minmax(std::span(store_.declared_sizes()).subspan(first));
  CAIRN_ASSERT(
      after == before || (after == before + 1 && after <= most) || (after + 1 == before && after >= least),
      "member {} goes from {} to {} voters; the declared size is {}", id, before, after,
      store_.declared_sizes().back());
}

void MembershipInvariants::CheckChange(raft::NodeId id, const raft::MemberConfig& before,
                                       const raft::MemberConfig& after) {
  Process& leader = running_[id];
  bool has_successor =
      std::ranges::any_of(after.learners, [&](raft::NodeId each) { return !before.Contains(each); });
  for (const raft::NodeId voter : after.voters) {
    if (before.IsVoter(voter)) continue;
    has_successor = true;
    CAIRN_ASSERT(before.IsLearner(voter), "member {} promotes {}, which is no learner", id, voter);
    const std::uint64_t stored = leader.peers[voter].acknowledged.value();
    CAIRN_ASSERT(10 * stored >= 9 * leader.committed_at_plan,
                 "member {} promotes {}, which has {} of {} entries", id, voter, stored,
                 leader.committed_at_plan);
  }
  for (const raft::NodeId old : before.All()) {
    if (!has_successor || after.IsIncomingVoter(old) || after.IsLearner(old) || !running_.contains(old))
      continue;
    CAIRN_ASSERT(old != id && leader.SilenceOf(old) >= kTicksBeforeDisplacement,
                 "member {} displaces {}, which runs and responds", id, old);
  }
  if (after.voters == before.voters) return;
  const auto responding = std::ranges::count_if(after.voters, [&](raft::NodeId voter) {
    return voter == id || leader.SilenceOf(voter) <= kTicksToNoticeFailure;
  });
  CAIRN_ASSERT(2 * responding > std::ssize(after.voters),
               "member {} changes to {} voters, of which {} respond", id, after.voters.size(), responding);
}

}  // namespace cairn::sim
