#include "kv/supervisor/leader_duties.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "raft/base/assert.h"

namespace cairn::kv::supervisor {

std::vector<SupervisorEvent> EventsOf(const raft::MembershipChange& change, const std::string& evidence) {
  using enum raft::MembershipStep::Kind;
  std::vector<SupervisorEvent> events;
  for (const raft::MembershipStep& step : change.steps) {
    events.push_back({.text = step.kind == kRemove     ? "removed a member"
                              : step.kind == kAddVoter ? "promoted a learner"
                                                       : "admitted a learner",
                      .member = step.id,
                      .evidence = evidence});
  }
  return events;
}

void LeaderDuties::Observe(const Situation& situation, raft::Index confirmed) {
  const Facts& facts = situation.facts;
  MemberFitness fitness{.unfit = facts.alarms->quarantined};
  for (const MemberInfo& each : situation.members().members) {
    // With this alarm it is unknown whose data is right, and a copy of the leader's must not decide that.
    if (facts.alarms->Has(AlarmType::kCorrupt)) fitness.unfit.push_back(each.id);
    const v1::HealthReport* const report =
        each.id == situation.self() ? &health_.own_report() : health_.ReportOf(situation.view, each.id);
    if (report != nullptr && report->degraded()) fitness.slow.push_back(each.id);
  }
  for (const raft::FollowerStatus& follower : facts.raft.followers) {
    if (follower.match < confirmed) fitness.unfit.push_back(follower.id);
  }
  controller_.Observe(facts.cluster(), std::move(fitness), facts.now);
}

// Counts a member as running while a peer reports a stream with it. Otherwise a member that only the leader
// cannot reach would seem to have stopped, and could be replaced.
void LeaderDuties::AskAboutSilentMembers(const Step& step) {
  for (const MemberInfo* witness : step.Peers()) {
    const v1::PeerReport* const report = step.view.ConnectedReport(witness->id);
    if (report == nullptr) continue;
    for (const v1::PeerReport::Stream& stream : report->streams()) {
      const raft::NodeId id{stream.member()};
      if (id == step.self() || step.facts.streams.contains(id) || step.members().Find(id) == nullptr)
        continue;
      step.Call(*witness, step.now() - Timing::kProbe);
      if (step.now() - step.view.Find(witness->id)->time < step.options.timing.presence())
        controller_.NoteRunning(id);
    }
  }
}

MembershipController::Action LeaderDuties::PlanNext(const Situation& situation, raft::Index confirmed) {
  Observe(situation, confirmed);
  const Facts& facts = situation.facts;
  if (facts.is_stopping || facts.is_corrupt || !facts.may_manage) return {};
  return controller_.PlanNext(facts.cluster());
}

// Proposes the number of founders as the first declared size, or returns why that has to wait. The peers must
// first have responded with --self-managed and the same token, because a member without that flag would not
// act on the size.
std::string LeaderDuties::DeclareFirstSize(const Step& step) {
  step.CallAllPeers(step.now() - Timing::kProbe);
  const auto agrees = [&](const v1::PeerReport* report) {
    return report != nullptr && report->has_probe() && report->probe().token() == step.options.token;
  };
  for (const MemberInfo* peer : step.Peers()) {
    // A member that has not started is checked when it joins.
    if (!peer->incarnation && !step.members().config.IsVoter(peer->id)) continue;
    if (agrees(step.view.ConnectedReport(peer->id))) continue;
    const auto agrees_at = [&](const std::string& url) {
      return agrees(step.view.ResponseAt(url, step.now() - Timing::kProbe));
    };
    if (std::ranges::any_of(peer->peer_urls, agrees_at)) continue;
    return fmt::format(
        "member {:x} has not responded with --self-managed and the same --initial-cluster-token", peer->id);
  }
  if (step.now() >= next_attempt_) {
    next_attempt_ = step.now() + Timing::kRetry;
    step.acts.declares_size = static_cast<std::uint32_t>(step.options.founders.size());
  }
  return "";
}

// Raft counts a member as active for up to two election timeouts after it has died, and while its disk hangs.
// The replica holds back a change without a responding quorum, but the rules ask for more than that. So each
// change is planned again with only those members that have a new entry.
std::vector<raft::NodeId> LeaderDuties::Confirm(const Step& step) {
  const raft::GroupStatus& status = step.facts.raft;
  if (confirmation_ &&
      (confirmation_->term != status.term || step.now() - confirmation_->began > Timing::kCurrent))
    confirmation_.reset();
  if (!confirmation_) {
    confirmation_ = {.term = status.term, .index = Next(status.last), .began = step.now()};
    step.acts.appends_entry = true;
  }
  MembershipController::Action action = PlanNext(step, confirmation_->index);
  if (!action.acts()) {
    step.StepAgainAt(step.now() + Timing::kPoll);
  } else if (action.successors.empty()) {
    step.acts.changes_members = change_in_flight_ = true;
  } else {
    confirmation_.reset();
    next_attempt_ = step.now() + Timing::kRetry;
  }
  return std::move(action.successors);
}

std::vector<raft::NodeId> LeaderDuties::Run(const Step& step) {
  const Facts& facts = step.facts;
  const MembershipController::Action action = PlanNext(step);
  step.acts.raises_size = controller_.TakeGrowth(facts.cluster());
  if (step.acts.raises_size) {
    step.acts.events.push_back(
        {.text = "raising the declared size",
         .evidence = fmt::format("a member with --grow-to={} has no place", *step.acts.raises_size)});
  }
  std::string obstacle = action.obstacle;
  if (facts.raft.is_leader()) {
    AskAboutSilentMembers(step);
    if (facts.alarms->Has(AlarmType::kCorrupt))
      obstacle = "the voters do not change while the CORRUPT alarm is raised";
    if (step.members().declared_size == 0 && step.members().config == facts.raft.config && facts.may_manage &&
        !facts.is_corrupt)
      obstacle = DeclareFirstSize(step);
  }
  if (std::exchange(obstacle_, obstacle) != obstacle && !obstacle.empty()) {
    step.acts.events.push_back(
        {.text = "self-management is waiting", .evidence = obstacle, .evidence_label = "reason"});
  }
  if (change_in_flight_) return {};
  if (!action.acts()) confirmation_.reset();
  if (!action.acts() || step.now() < next_attempt_) return {};
  std::vector<raft::NodeId> successors = Confirm(step);
  if (change_in_flight_) next_attempt_ = step.now() + Timing::kPoll;
  return successors;
}

MembershipController::Action LeaderDuties::PlanChange(const Situation& situation) {
  CAIRN_ASSERT(change_in_flight_ && confirmation_, "no step has asked for a change");
  CAIRN_ASSERT(situation.facts.raft.config == situation.members().config, "another change is in flight");
  if (confirmation_->term != situation.facts.raft.term) return {};
  return PlanNext(situation, confirmation_->index);
}

void LeaderDuties::OnChangeEnded() {
  change_in_flight_ = false;
  confirmation_.reset();
}

absl::StatusOr<MembershipController::Enrollment> LeaderDuties::PlanEnrollment(const Situation& situation,
                                                                              const Applicant& applicant) {
  CAIRN_ASSERT(situation.facts.raft.config == situation.members().config, "another change is in flight");
  Observe(situation);
  return controller_.PlanEnrollment(situation.facts.cluster(), applicant);
}

}  // namespace cairn::kv::supervisor
