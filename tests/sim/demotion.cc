#include "tests/sim/demotion.h"

#include "raft/base/assert.h"
#include "tests/sim/cluster.h"

namespace cairn::sim {
namespace {

using Kind = raft::MembershipStep::Kind;

void ProposeRoleChange(SimProcess& leader, Kind kind, std::uint64_t member) {
  leader.ChangeMembership({.steps = {{.kind = kind, .id = raft::NodeId{member}}}, .context = ""},
                          [](const auto& /*result*/) {});
}

}  // namespace

void Demotion::Begin(std::uint64_t leader, const std::vector<std::uint64_t>& members) {
  CAIRN_ASSERT(!busy(), "one after the other: {} members may be without a vote", members_.size());
  members_ = members;
  SimClock::Micros delay = 0;
  for (const std::uint64_t member : members) {
    cluster_.clock().After(delay, [this, leader, member] {
      if (cluster_.member(leader).up())
        ProposeRoleChange(cluster_.process(leader), Kind::kAddLearner, member);
    });
    delay += cluster_.rng().Below(8'000);  // About as long as a commit takes.
  }
}

void Demotion::End() { Step(round_); }

void Demotion::Step(std::uint64_t round) {
  cluster_.clock().After(cluster_.rng().Between(100'000, 400'000), [this, round] {
    if (round != round_) return;
    Step(round);
    const auto leader = cluster_.Leader();
    if (!leader) return;
    // Behind the barrier, what an earlier leader has appended is committed or lost.
    cluster_.process(*leader).ReadBarrier([this, leader, round](const absl::Status& status) {
      if (status.ok() && round == round_) Promote(*leader);
    });
  });
}

void Demotion::Promote(std::uint64_t leader) {
  SimProcess& process = cluster_.process(leader);
  const raft::CoreState& state = raft::Inspect(process.replica().core());
  if (state.as_leader() == nullptr || state.configs.last_changed() > process.applied()) return;
  for (const std::uint64_t member : members_) {
    if (!state.config().IsVoter(raft::NodeId{member}))
      return ProposeRoleChange(process, Kind::kAddVoter, member);
  }
  members_.clear();
  ++round_;
}

}  // namespace cairn::sim
