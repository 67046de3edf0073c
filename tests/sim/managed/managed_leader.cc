#include "tests/sim/managed/managed_leader.h"

#include <string_view>
#include <utility>

#include "raft/base/status.h"
#include "tests/sim/cluster.h"
#include "tests/sim/managed/managed_cluster.h"

namespace cairn::sim {
namespace {

constexpr SimClock::Micros kPlanTimeout = 7 * kSecond;
constexpr SimClock::Micros kSurplusTransferInterval = 2400 * kMillisecond;

std::string_view StepNameOf(const raft::MembershipChange& change) {
  using enum raft::MembershipStep::Kind;
  if (change.steps.front().kind == kAddLearner) return "addition";
  if (change.steps.front().kind == kRemove) return "removal";
  return change.steps.size() > 1 ? "joint change" : "promotion";
}

}  // namespace

ManagedLeader::ManagedLeader(ManagedCluster& managed, std::uint64_t id)
    : managed_(managed),
      cluster_(managed.cluster()),
      id_(id),
      process_(cluster_.process(id).weak_from_this()) {}

void ManagedLeader::Observe(const kv::ClusterView& view) {
  controller_.Observe(view, {}, cluster_.member(id_).local_time());
}

void ManagedLeader::Step() {
  const std::shared_ptr<const kv::Members> members = cluster_.process(id_).database().members();
  const raft::GroupStatus status = cluster_.process(id_).status();
  Observe({.members = *members, .raft = status});
  const auto wanted = controller_.PlanNext({.members = *members, .raft = status});
  if (!wanted.transfer_to && wanted.change.steps.empty()) return;
  const auto plan = [this](const kv::ClusterView& view) {
    const auto action = controller_.PlanNext(view);
    if (action.transfer_to) Transfer(*action.transfer_to);
    return action.change;
  };
  Execute({.plan = plan, .done = [](bool /*ok*/) {}});
}

void ManagedLeader::Transfer(raft::NodeId to) {
  if (cluster_.clock().now() < next_transfer_) return;
  next_transfer_ = cluster_.clock().now() + kSurplusTransferInterval;
  cluster_.process(id_).TransferLeadership(to, [](const absl::Status& /*retried*/) {});
  managed_.MaybeCrashAt("transfer", managed_.HostOf(to.value()));
}

void ManagedLeader::Enroll(kv::Applicant applicant, Enrolled done) {
  const auto id = std::make_shared<raft::NodeId>();
  auto plan = [this, id, applicant = std::move(applicant)](
                  const kv::ClusterView& view) mutable -> absl::StatusOr<raft::MembershipChange> {
    // A retry reuses the ID, which no log has.
    if (applicant.member.id == raft::NodeId{}) applicant.member.id = raft::NodeId{cluster_.size() + 1};
    CAIRN_ASSIGN_OR_RETURN(const auto enrollment, controller_.PlanEnrollment(view, applicant));
    *id = enrollment.id;
    if (id->value() > cluster_.size()) {
      cluster_.Retire(cluster_.AddMachine());  // Until a host stores the ID.
      managed_.MaybeCrashAt("addition", &managed_.HostAt(applicant.member.peer_urls.front()));
    } else if (enrollment.change.steps.empty()) {
      managed_.Note("repeated enrollment");
    }
    return enrollment.change;
  };
  Execute({.plan = std::move(plan),
           .done = [id, done = std::move(done)](bool ok) { done(ok ? std::optional(*id) : std::nullopt); }});
}

void ManagedLeader::Execute(Execution execution) {
  if (in_flight_ || !cluster_.process(id_).replica().core().is_leader()) return execution.done(false);
  in_flight_ = std::move(execution);
  deadline_ = cluster_.clock().now() + kPlanTimeout;
  AwaitBarrier();
}

void ManagedLeader::AwaitBarrier() {
  if (cluster_.clock().now() >= deadline_) return Finish(false);
  cluster_.oracle().membership().PlanBegins(raft::NodeId{id_}, cluster_.oracle().applied());
  cluster_.process(id_).ReadBarrier([this, alive = weak_from_this()](const absl::Status& status) {
    if (alive.expired()) return;
    if (!status.ok()) return Finish(false);
    // Another thread makes the plan.
    cluster_.clock().After(cluster_.rng().Below(2 * kMillisecond), [this, alive] {
      if (!alive.expired() && !process_.expired()) PlanAndPropose();
    });
  });
}

void ManagedLeader::PlanAndPropose() {
  SimProcess& process = cluster_.process(id_);
  const std::shared_ptr<const kv::Members> members = process.database().members();
  const raft::GroupStatus status = process.status();
  if (members->config.joint()) return AwaitBarrier();
  if (!status.is_leader() || cluster_.member(id_).paused()) return Finish(false);
  if (status.config != members->config) return AwaitBarrier();  // An earlier change has timed out.
  Observe({.members = *members, .raft = status});
  absl::StatusOr<raft::MembershipChange> change = in_flight_->plan({.members = *members, .raft = status});
  if (!change.ok() || change->steps.empty()) return Finish(change.ok());
  for (const raft::MembershipStep& step : change->steps) {
    cluster_.trace().Add(cluster_.clock().now(), TraceEvent::kPlan, id_,
                         static_cast<std::uint64_t>(step.kind), step.id.value());
  }
  cluster_.oracle().membership().PlanMade(raft::NodeId{id_}, members->config);
  if (!std::exchange(in_flight_->proposed, true)) {
    managed_.MaybeCrashAt(StepNameOf(*change), managed_.HostOf(change->steps.front().id.value()));
    managed_.MaybeDelayChange(id_);
  }
  process.ChangeMembership(*std::move(change), [this, alive = weak_from_this()](const auto& result) {
    if (alive.expired()) return;
    if (absl::IsFailedPrecondition(result.status()) && !raft::RaftErrorOf(result.status()))
      return AwaitBarrier();
    Finish(result.ok());
  });
}

void ManagedLeader::Finish(bool ok) { std::exchange(in_flight_, std::nullopt)->done(ok); }

}  // namespace cairn::sim
