#include "tests/sim/membership_faults.h"

#include <fmt/format.h>

#include <memory>
#include <utility>

#include "kv/membership/plan.h"
#include "raft/base/assert.h"
#include "tests/sim/cluster.h"

namespace cairn::sim {
namespace {

using Kind = raft::MembershipStep::Kind;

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

void Demotion::ProposeRoleChange(SimProcess& leader, Kind kind, std::uint64_t member) {
  leader.ChangeMembership({.steps = {{.kind = kind, .id = raft::NodeId{member}}}, .context = ""},
                          [open = open_requests_](const auto& /*result*/) mutable { open.reset(); });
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
  // A leader holds a demotion outside its log until the remaining voters have responded.
  if (open_requests_.use_count() > 1) return;
  members_.clear();
  ++round_;
}

using raft::NodeId;

void Replacement::Replace(std::uint64_t old) {
  cluster_.trace().Add(cluster_.clock().now(), TraceEvent::kMembership, old, 2);
  cluster_.Retire(old);
  Begin(old);
}

void Replacement::Move(std::uint64_t old) {
  CAIRN_ASSERT(!busy(), "one after the other: {} is to be moved", old);
  Begin(old);
}

void Replacement::Begin(std::uint64_t old) {
  CAIRN_ASSERT(!old_, "one after the other: {} is being replaced", *old_);
  reserved_ = false;
  old_ = old;
  fresh_ = cluster_.AddMachine();
  joint_ = cluster_.rng().Chance(1, 2);
  ScheduleStep();
}

void Replacement::ScheduleStep() {
  cluster_.clock().After(cluster_.rng().Between(100'000, 400'000), [this] {
    if (old_) Step();
  });
}

// Looks how far it is, and does what comes next. Nothing is remembered of what was asked before: it may have
// been lost. As MemberChanges does, a leader first hears what is committed: who was added, and is a voter by
// now, would be made a learner by being added again.
void Replacement::Step() {
  ScheduleStep();
  const auto leader = cluster_.Leader();
  if (!leader) return;
  cluster_.process(*leader).ReadBarrier([this, leader, fresh = fresh_](const absl::Status& status) {
    if (status.ok() && fresh == fresh_ && old_) Advance(*leader);
  });
}

void Replacement::Advance(std::uint64_t leader) {
  const std::shared_ptr<const kv::Members> members = cluster_.process(leader).database().members();
  const raft::GroupStatus status = cluster_.process(leader).status();
  const kv::ClusterView view{.members = *members, .raft = status};
  const bool votes = members->config.IsVoter(NodeId{fresh_});
  if (members->Find(NodeId{fresh_}) == nullptr) {
    kv::MemberToAdd member{.id = NodeId{fresh_}, .peer_urls = {fmt::format("http://m{}:2380", fresh_)}};
    if (joint_) member.as = kv::MemberToAdd::As::kLearner;
    absl::StatusOr<raft::MembershipChange> change = kv::PlanAdd(view, member, 1);
    // Beside one that never started there may be no further voter; one in its place there may.
    if (!change.ok()) joint_ = true;
    ProposeChange(leader, std::move(change));
  } else if (!votes && !cluster_.member(fresh_).up()) {
    cluster_.clock().After(0, [this] { cluster_.StartAll(); });
  } else if (!votes && joint_) {
    ProposeChange(leader, kv::PlanReplace(view, NodeId{*old_}, NodeId{fresh_}));
  } else if (votes && members->Find(NodeId{*old_}) != nullptr) {
    ProposeChange(leader, kv::PlanRemove(view, NodeId{*old_}));
  } else if (votes) {
    // Not from inside the call of one that may be it.
    cluster_.clock().After(0, [this, old = *old_] { cluster_.Retire(old); });
    old_.reset();
    ++done_;
  }  // Otherwise it gets its vote by itself.
}

void Replacement::ProposeChange(std::uint64_t leader, absl::StatusOr<raft::MembershipChange> change) {
  if (!change.ok() || change->steps.empty()) return;  // Not yet.
  cluster_.trace().Add(cluster_.clock().now(), TraceEvent::kMembership, change->steps.front().id.value(),
                       change->steps.front().kind == raft::MembershipStep::Kind::kRemove ? 1 : 0);
  cluster_.process(leader).ChangeMembership(*std::move(change), [](const auto& /*result*/) {});
}

}  // namespace cairn::sim
