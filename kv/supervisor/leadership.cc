#include "kv/supervisor/leadership.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>

namespace cairn::kv::supervisor {
namespace {

// The members that follow this leader, and that `candidate` has no stream with.
std::ptrdiff_t CountCutOff(const Situation& situation, raft::NodeId candidate) {
  const v1::PeerReport* const report = situation.view.ConnectedReport(candidate);
  if (report == nullptr) return 0;
  return std::ranges::count_if(situation.facts.streams, [&](const auto& stream) {
    return stream.first != candidate && IsActive(situation.facts.cluster(), stream.first) &&
           std::ranges::count(report->streams(), stream.first.value(), &v1::PeerReport::Stream::member) == 0;
  });
}

// Whether the member would hand the leadership on at once.
bool MustNotLead(const Situation& situation, raft::NodeId id) {
  const v1::PeerReport* const report = situation.view.ConnectedReport(id);
  return std::ranges::count(situation.facts.alarms->quarantined, id) > 0 ||
         std::ranges::count(situation.facts.raft.lost_acknowledged, id) > 0 ||
         (report != nullptr && (report->quarantined() || report->lacks_follow_flag()));
}

// Decides whether a transfer to the follower `id` would remedy `reason`. The less urgent the reason, the more
// is asked of the follower. A leader that stops, is corrupt or lacks --follow-etcd takes any. A stalled one
// needs a follower that is in sync and much healthier. The reasons from kStarved on must also cost nothing:
// the follower must reach all of this leader's active followers, and the followed etcd if this leader does.
//
// If n1 leads and the link between n2 and n3 is cut, n1 transfers when it stalls, but not when it lacks CPU
// time.
bool Helps(LeaveReason reason, const Situation& situation, const HealthPolicy& health, raft::NodeId id,
           std::span<const raft::NodeId> staying) {
  using enum LeaveReason;
  if (reason == kStopping || reason == kCorrupt || reason == kLacksFollowFlag) return true;
  if (reason == kSurplus) return std::ranges::count(staying, id) > 0;
  const v1::PeerReport* const peer = situation.view.ConnectedReport(id);
  const bool reaches_etcd = peer != nullptr && peer->reaches_etcd();
  if (reason == kCutOffFromEtcd) return reaches_etcd;
  if (reason != kStalled && situation.facts.reaches_etcd == true && !reaches_etcd) return false;
  const v1::HealthReport* const report = health.ReportOf(situation.view, id);
  if (report == nullptr || !IsInSync(situation.facts.cluster(), id)) return false;
  if (reason != kStalled && CountCutOff(situation, id) > 0) return false;
  if (reason == kFollowerMoved) return !report->degraded();
  return reason == kPriority ? health.IsPreferred(*report) : health.IsMuchBetter(*report);
}

bool Applies(LeaveReason reason, const Step& step, const HealthPolicy& health, bool has_reports) {
  const bool is_degraded = health.own_report().degraded();
  const Members& members = step.members();
  switch (reason) {
    case LeaveReason::kCorrupt:
      return step.facts.is_corrupt;
    case LeaveReason::kStalled:
      return has_reports && is_degraded && !health.is_starved();
    case LeaveReason::kLacksFollowFlag:
      return step.facts.lacks_follow_flag;
    case LeaveReason::kCutOffFromEtcd:
      return step.facts.reaches_etcd == false;
    case LeaveReason::kSurplus:
      return true;  // A leader that is not surplus has no candidates for this reason.
    case LeaveReason::kStarved:
      return has_reports && is_degraded && health.is_starved();
    case LeaveReason::kFollowerMoved:
      return has_reports;
    case LeaveReason::kPriority:
      // The preferred member may be about to leave.
      return has_reports && !is_degraded &&
             !(step.options.self_managed && members.declared_size > 0 &&
               members.config.voters.size() > members.declared_size);
    case LeaveReason::kStopping:
      break;
  }
  return false;
}

// Every member may lack the follow flag, and the leadership would then go round without end.
Timing::Duration PauseBefore(LeaveReason reason, const Timing& timing) {
  return timing.transfer_pause() * (reason == LeaveReason::kLacksFollowFlag ? 9
                                    : reason == LeaveReason::kSurplus       ? 2
                                                                            : 1);
}

// A follower's fitness to lead. An earlier field outweighs all later ones.
struct SuccessorRank {
  bool is_ready;         // The follower is connected, and not degraded.
  std::ptrdiff_t reach;  // If so: minus the number of this leader's followers that it has no stream with.
  bool is_connected;     // A follower that has just died still counts as active, and its stream ends first.
  bool is_in_sync;
  std::int64_t priority;  // Only from a recent report, which shows that it is fit to lead.
  raft::Index match;
  raft::NodeId id;

  friend auto operator<=>(const SuccessorRank&, const SuccessorRank&) = default;
};

const char* TransferTextOf(LeaveReason reason) {
  switch (reason) {
    case LeaveReason::kCorrupt:
      return "transferring leadership because the data is corrupt";
    case LeaveReason::kLacksFollowFlag:
      return "transferring leadership, because this member lacks --follow-etcd";
    case LeaveReason::kCutOffFromEtcd:
      return "transferring leadership to a member that reaches the followed etcd";
    case LeaveReason::kSurplus:
      return "transferring leadership, because this member is surplus";
    case LeaveReason::kFollowerMoved:
      return "transferring leadership, so that a member that has moved to another host catches up";
    case LeaveReason::kPriority:
      return "transferring leadership to a member with a higher --leader-priority";
    default:
      return "transferring leadership to a healthy member";
  }
}

}  // namespace

std::optional<raft::NodeId> ChooseSuccessor(LeaveReason reason, const Situation& situation,
                                            const HealthPolicy& health,
                                            std::span<const raft::NodeId> staying) {
  const raft::GroupStatus& status = situation.facts.raft;
  std::optional<SuccessorRank> best;
  for (const raft::FollowerStatus& follower : status.followers) {
    const raft::NodeId id = follower.id;
    if (!follower.active || !status.config.IsIncomingVoter(id) || MustNotLead(situation, id) ||
        !Helps(reason, situation, health, id, staying))
      continue;
    const v1::HealthReport* const report = health.ReportOf(situation.view, id);
    const bool is_connected = situation.facts.streams.contains(id);
    const bool is_ready = is_connected && (report == nullptr || !report->degraded());
    const SuccessorRank rank{
        .is_ready = is_ready,
        .reach = is_ready ? -CountCutOff(situation, id) : 0,
        .is_connected = is_connected,
        .is_in_sync = IsInSync(situation.facts.cluster(), id),
        .priority = report != nullptr && reason != LeaveReason::kStopping ? report->priority() : 0,
        .match = follower.match,
        .id = id};
    if (!best || *best < rank) best = rank;
  }
  return best ? std::optional(best->id) : std::nullopt;
}

void Leadership::Run(const Step& step, HealthPolicy& health, bool has_reports,
                     std::span<const raft::NodeId> staying, bool has_moved_follower) {
  using enum LeaveReason;
  if (!step.facts.raft.is_leader() || step.facts.is_stopping) return;
  for (const LeaveReason reason : {kCorrupt, kStalled, kLacksFollowFlag, kCutOffFromEtcd, kSurplus, kStarved,
                                   kFollowerMoved, kPriority}) {
    if (reason == kFollowerMoved && !has_moved_follower) continue;
    if (!Applies(reason, step, health, has_reports)) continue;
    const std::optional<raft::NodeId> successor = ChooseSuccessor(reason, step, health, staying);
    if (!successor) continue;
    if (last_transfer_ && step.now() - *last_transfer_ < PauseBefore(reason, step.options.timing)) return;
    last_transfer_ = step.now();
    if (reason == kPriority) health.OnPriorityTransfer();
    step.acts.transfer_to = successor;
    step.acts.events.push_back(
        {.text = TransferTextOf(reason),
         .member = successor,
         .evidence = fmt::format("it responds, and lacks a stream with {} of this member's followers",
                                 CountCutOff(step, *successor))});
    return;
  }
}

}  // namespace cairn::kv::supervisor
