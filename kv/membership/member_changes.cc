#include "kv/membership/member_changes.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <random>
#include <utility>

#include "kv/membership/peer_caller.h"
#include "kv/membership/plan.h"
#include "kv/model/errors.h"
#include "kv/model/monotonic_time.h"
#include "raft/base/status.h"
#include "raft/replica/group.h"

namespace cairn::kv {
namespace {

constexpr absl::Duration kLeaderConnectTimeout = absl::Milliseconds(3500);

absl::Status AwaitUntil(const raft::AwaitedStatus& result, MonotonicTime deadline) {
  return result.WaitFor(absl::ToChronoNanoseconds(TimeUntil(deadline))).value_or(errors::Timeout());
}

raft::NodeId RandomId() {
  thread_local std::mt19937_64 generator{std::random_device{}()};
  return raft::NodeId{std::uniform_int_distribution<std::uint64_t>(1)(generator)};
}

// Whether Raft rejected the change before appending it, so that it had no effect.
bool WasNotAppended(const absl::Status& status) {
  return absl::IsFailedPrecondition(status) && !raft::RaftErrorOf(status);
}

bool Removes(const raft::MembershipChange& change, raft::NodeId id) {
  return std::ranges::any_of(change.steps, [id](const raft::MembershipStep& step) {
    return step.id == id && step.kind == raft::MembershipStep::Kind::kRemove;
  });
}

bool Removes(const v1::MemberChange& change, raft::NodeId id) {
  return (change.has_remove() && change.remove().id() == id.value()) ||
         (change.has_replace() && change.replace().old_member() == id.value());
}

}  // namespace

absl::Status MemberChanges::AwaitReadBarrier(MonotonicTime deadline) {
  const raft::AwaitedStatus result;
  group_.ReadBarrier(result.Setter());
  const absl::Status status = AwaitUntil(result, deadline);
  // etcd reports a membership change without a quorum as an unhealthy cluster.
  return raft::RaftErrorOf(status) == raft::RaftError::kNoLeader ? errors::Unhealthy() : status;
}

bool MemberChanges::TransferLeadership(MonotonicTime deadline) {
  const raft::AwaitedStatus result;
  group_.TransferLeadership(options_.choose_successor(), result.Setter());
  return AwaitUntil(result, deadline).ok();
}

absl::StatusOr<v1::MemberChanged> MemberChanges::Request(const v1::MemberChange& change,
                                                         MonotonicTime deadline) {
  while (MonotonicNow() < deadline) {
    CAIRN_RETURN_IF_ERROR(AwaitReadBarrier(deadline));
    const raft::GroupStatus status = group_.status();
    if (!status.leader) continue;  // Lost since the barrier; the next barrier waits for a leader.
    absl::StatusOr<v1::MemberChanged> changed =
        status.is_leader() ? Execute(change, deadline) : ForwardToLeader(*status.leader, change, deadline);
    if (changed.status() == errors::NotLeader()) continue;
    if (!changed.ok()) return changed;
    // The response lists the members, so wait for the local apply. A removed member never sees it.
    if (Removes(change, status.self) || AwaitReadBarrier(deadline).ok()) return changed;
    // The change is committed, so the error must not look like a rejection.
    return errors::TimeoutConnectionLost();
  }
  return errors::Timeout();
}

absl::StatusOr<raft::MembershipChange> MemberChanges::Plan(const v1::MemberChange& change,
                                                           const ClusterView& view,
                                                           raft::NodeId new_id) const {
  if (options_.authorize)
    CAIRN_RETURN_IF_ERROR(
        options_.authorize({.user = change.user(), .login_revision = change.login_revision()}));
  switch (change.change_case()) {
    case v1::MemberChange::kAdd:
      return PlanAdd(view,
                     {.id = new_id,
                      .peer_urls = {change.add().peerurls().begin(), change.add().peerurls().end()},
                      .as = change.add().islearner() ? MemberToAdd::As::kLearner : MemberToAdd::As::kVoter},
                     options_.max_learners);
    case v1::MemberChange::kRemove:
      return PlanRemove(view, raft::NodeId{change.remove().id()});
    case v1::MemberChange::kPromote:
      return PlanPromote(view, raft::NodeId{change.promote().id()});
    case v1::MemberChange::kReplace:
      return PlanReplace(view, raft::NodeId{change.replace().old_member()},
                         raft::NodeId{change.replace().new_member()});
    case v1::MemberChange::CHANGE_NOT_SET:
      break;
  }
  return absl::InvalidArgumentError("a change of membership of an unknown kind");
}

absl::StatusOr<v1::MemberChanged> MemberChanges::Execute(const v1::MemberChange& change,
                                                         MonotonicTime deadline) {
  v1::MemberChanged changed;
  const auto plan = [&](const ClusterView& view, raft::NodeId new_id) {
    if (change.has_add()) changed.set_added(new_id.value());
    return Plan(change, view, new_id);
  };
  CAIRN_RETURN_IF_ERROR(ExecutePlan(plan, deadline));
  return changed;
}

absl::Status MemberChanges::ExecutePlan(Planner plan, MonotonicTime deadline) {
  {
    const absl::MutexLock lock(&mu_);
    const auto free = [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return !change_in_flight_; };
    if (!mu_.AwaitWithTimeout(absl::Condition(&free), TimeUntil(deadline))) return errors::Timeout();
    change_in_flight_ = true;
  }
  absl::Status changed = ExecuteExclusively(plan, deadline);
  EndChange();
  return changed;
}

void MemberChanges::EndChange() {
  const absl::MutexLock lock(&mu_);
  change_in_flight_ = false;
}

void MemberChanges::PromoteJoiningMembers() {
  const std::shared_ptr<const Members> members = members_();
  if (std::ranges::none_of(members->members, &MemberInfo::joining) || !group_.status().is_leader()) return;
  {
    const absl::MutexLock lock(&mu_);
    if (std::exchange(change_in_flight_, true)) return;
  }
  // Without the barrier, a member whose removal is committed but not yet applied here could be added back as
  // a voter that all peers reject.
  group_.ReadBarrier([this](const absl::Status& status) {
    if (!status.ok()) return EndChange();
    const std::shared_ptr<const Members> now = members_();
    const raft::GroupStatus raft = group_.status();
    if (raft.config != now->config) return EndChange();
    raft::MembershipChange change = PlanAutoPromote({.members = *now, .raft = raft});
    if (change.steps.empty()) return EndChange();
    // Errors are ignored: the next call retries.
    group_.ChangeMembership(std::move(change), [this](const auto& /*result*/) { EndChange(); });
  });
}

absl::Status MemberChanges::ExecuteExclusively(Planner plan, MonotonicTime deadline) {
  while (MonotonicNow() < deadline) {
    // After the barrier all earlier changes are applied, so no member is added twice.
    CAIRN_RETURN_IF_ERROR(AwaitReadBarrier(deadline));
    if (members_()->config.joint()) continue;  // The leader is about to leave the joint configuration.
    raft::NodeId id = RandomId();
    while (members_()->Find(id) != nullptr || members_()->WasRemoved(id)) id = RandomId();
    const std::shared_ptr<const Members> members = members_();
    const raft::GroupStatus status = group_.status();
    if (!status.is_leader()) return errors::NotLeader();
    if (status.config != members->config) continue;  // A change that timed out may still commit.
    const ClusterView view{
        .members = *members, .raft = status, .needs_started_quorum = options_.needs_started_quorum};
    CAIRN_ASSIGN_OR_RETURN(raft::MembershipChange planned, plan(view, id));
    if (planned.steps.empty()) return absl::OkStatus();
    // A leader that removed itself would lose its requests in flight, so its successor makes the change.
    if (Removes(planned, group_.status().self) && TransferLeadership(deadline)) return errors::NotLeader();

    const raft::AwaitedStatus result;
    group_.ChangeMembership(std::move(planned),
                            [set = result.Setter()](const auto& applied) { set(applied.status()); });
    const absl::Status made = AwaitUntil(result, deadline);
    if (WasNotAppended(made)) continue;  // Another change is in flight, or the leader changed.
    if (absl::IsAborted(made) && !raft::RaftErrorOf(made)) return errors::Unhealthy();
    CAIRN_RETURN_IF_ERROR(made);
    // A joint change is complete once the joint configuration is left. A removed leader cannot wait for that;
    // its successor completes the change.
    while (members_()->config.joint() && AwaitReadBarrier(deadline).ok()) {
    }
    return absl::OkStatus();
  }
  return errors::Timeout();
}

absl::StatusOr<v1::MemberChanged> MemberChanges::ForwardToLeader(raft::NodeId leader,
                                                                 const v1::MemberChange& change,
                                                                 MonotonicTime deadline) {
  const std::shared_ptr<const Members> members = members_();
  const MemberInfo* const member = members->Find(leader);
  PeerCaller caller(options_.tls_credentials, stop_.get_token());
  const std::optional<std::string> url =
      caller.Connect(member == nullptr ? std::vector<std::string>() : member->peer_urls,
                     absl::ToChronoNanoseconds(std::min(TimeUntil(deadline), kLeaderConnectTimeout)));
  if (!url) return errors::NotLeader();  // Nothing was sent, so the caller retries.
  if (stop_.stop_requested()) return errors::Stopped();
  absl::StatusOr<v1::MemberChanged> changed =
      caller.Call<v1::MemberChanged>(*url, {.path = "/cairn.kv.v1.MemberChanges/Make",
                                            .message = change,
                                            .timeout = absl::ToChronoNanoseconds(TimeUntil(deadline))});
  if (!changed.ok() && stop_.stop_requested()) return errors::Stopped();
  if (absl::IsDeadlineExceeded(changed.status())) return errors::Timeout();
  // A transport error: the leader may have made the change before the connection was lost.
  if (absl::IsUnavailable(changed.status()) && !MessageOf(changed.status()).starts_with("etcdserver"))
    return errors::TimeoutConnectionLost();
  return changed;
}

}  // namespace cairn::kv
