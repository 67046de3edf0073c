#include "kv/supervisor/controller.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <utility>

#include "kv/model/ctl_command.h"
#include "kv/model/text.h"
#include "kv/store/schema/schema.h"
#include "raft/base/assert.h"
#include "raft/base/join_text.h"
#include "raft/base/status.h"
#include "raft/core/quorum.h"

namespace cairn::kv::supervisor {
namespace {

constexpr std::size_t kMaxHosts = 128;

std::array<std::string, 2> HostKeysOf(const MemberInfo& member) {
  return {"name " + member.name, "url " + (member.peer_urls.empty() ? "" : member.peer_urls.front())};
}

}  // namespace

// The earliest time at which a host gets another member ID, which is the later of two limits. The first slows
// a host that fails at each start: after three attempts without joining it waits 2 s, then 4 s, and so on up
// to ten minutes. The second is a token bucket for a host that joins and then loses its disk each time: it
// holds 50 IDs, and gains one every ten minutes.
Time JoinBackoff::Host::NextAttempt() const {
  const int doublings = std::min(attempts - kFreeAttempts, 10);
  const auto delay =
      std::min(Timing::kFirstJoinDelay * (doublings < 0 ? 0 : 1 << doublings), Timing::kMaxJoinDelay);
  return std::max(last + delay, paid_until - (kBurst - 1) * Timing::kMaxJoinDelay);
}

absl::Status JoinBackoff::Admit(const MemberInfo& applicant, Time now) {
  for (const std::string& key : HostKeysOf(applicant)) {
    const auto found = hosts_.find(key);
    if (found == hosts_.end() || found->second.incarnation == applicant.incarnation) continue;
    Host& host = found->second;
    if (now >= host.NextAttempt()) continue;
    host.was_delayed = true;
    return absl::ResourceExhaustedError(
        fmt::format("it has joined too often without staying, and may try again {} s after its last attempt; "
                    "its earlier logs say why it stopped",
                    std::chrono::ceil<std::chrono::seconds>(host.NextAttempt() - host.last).count()));
  }
  for (const std::string& key : HostKeysOf(applicant)) {
    Host& host = hosts_[key];
    if (host.incarnation == applicant.incarnation) continue;
    const bool continues = host.attempts > 0 && now - host.last < Timing::kBackoffMemory;
    host = {.name = applicant.name,
            .incarnation = applicant.incarnation.value(),
            .attempts = continues ? host.attempts + 1 : 1,
            .last = now,
            .paid_until = std::max(host.paid_until, now) + Timing::kMaxJoinDelay,
            .was_delayed = continues && host.was_delayed};
  }
  while (hosts_.size() > kMaxHosts)
    hosts_.erase(std::ranges::min_element(hosts_, {}, [](const auto& each) { return each.second.last; }));
  return absl::OkStatus();
}

void JoinBackoff::OnJoined(const MemberInfo& member) {
  for (auto& [key, host] : hosts_) {
    if (host.incarnation != member.incarnation || host.attempts == 0) continue;
    host.attempts = 0;
    host.was_delayed = false;
  }
}

std::vector<std::string> JoinBackoff::Delayed(Time now) const {
  std::vector<std::string> names;
  for (const auto& [key, host] : hosts_) {
    if (host.was_delayed && now - host.last < 2 * Timing::kMaxJoinDelay &&
        std::ranges::count(names, host.name) == 0)
      names.push_back(host.name);
  }
  return names;
}

namespace {

using StepKind = raft::MembershipStep::Kind;

constexpr std::size_t kMaxApplications = 64;

bool IsNewcomer(const MemberInfo& member) { return member.enrolled && member.replaces == raft::NodeId{}; }

std::vector<MemberInfo> ByName(std::vector<MemberInfo> members) {
  std::ranges::stable_sort(members, NamePrecedes, &MemberInfo::name);
  return members;
}

raft::MembershipChange OneStep(StepKind kind, raft::NodeId id) {
  return {.steps = {{.kind = kind, .id = id}}, .context = {}};
}

raft::MembershipChange AdditionOf(const MemberInfo& member) {
  return {.steps = {{.kind = StepKind::kAddLearner, .id = member.id}},
          .context = schema::EncodeMemberDirectory({.members = {member}})};
}

// The members with the applicant's name or address. The learner may be an earlier attempt to join.
struct Predecessors {
  const MemberInfo* voter = nullptr;
  const MemberInfo* learner = nullptr;
};

absl::StatusOr<Predecessors> FindPredecessors(const Members& members, const Applicant& applicant) {
  Predecessors found;
  std::vector<raft::NodeId> unmatched = applicant.former_members;
  std::erase_if(unmatched, [&](raft::NodeId id) { return members.WasRemoved(id); });
  for (const MemberInfo& member : members.members) {
    if (member.name != applicant.member.name && !SharePeerUrl(member, applicant.member)) continue;
    const MemberInfo*& place = members.config.IsVoter(member.id) ? found.voter : found.learner;
    if (place != nullptr) {
      return absl::FailedPreconditionError(fmt::format(
          "members {:x} and {:x} both have its name or peer URL; correct its flags, or remove one of them",
          place->id, member.id));
    }
    place = &member;
    std::erase(unmatched, member.id);
  }
  if (unmatched.empty()) return found;
  return absl::FailedPreconditionError(
      fmt::format("its directories hold files of member {:x}, whose name and peer URL it does not have; "
                  "check --data-dir and --wal-dir",
                  unmatched.front()));
}

// Keeps out a host whose member an operator has removed or replaced. Such a host may keep running and
// applying, with the name that its successor now has. An empty disk, a free place or the successor's reboot
// does not show that the operator wants it back. Only a member that is listed at its URL does, as after
// `member add`.
absl::Status CheckNotRetired(const Members& members, const Applicant& applicant, const MemberInfo* voter) {
  if (std::ranges::any_of(members.members,
                          [&](const MemberInfo& each) { return SharePeerUrl(each, applicant.member); }))
    return absl::OkStatus();
  const auto has_files_of = [&](raft::NodeId id) {
    return id == applicant.removed_member || std::ranges::count(applicant.former_members, id) > 0;
  };
  const auto retired = std::ranges::find_if(members.retired, [&](const MemberInfo& each) {
    return has_files_of(each.id) || (SharePeerUrl(each, applicant.member) &&
                                     (each.name.empty() || each.name == applicant.member.name));
  });
  if (retired == members.retired.end() && (voter == nullptr || applicant.removed_member == raft::NodeId{}))
    return absl::OkStatus();
  const std::string urls = ShellWord(JoinText(applicant.member.peer_urls, ","));
  if (voter == nullptr) {
    return absl::FailedPreconditionError(fmt::format(
        "an operator has removed it (member {:x}), so it stays out; to bring it back, run `{}`", retired->id,
        CtlCommand(members,
                   fmt::format("member add {} --peer-urls {}", ShellWord(applicant.member.name), urls))));
  }
  return absl::FailedPreconditionError(
      fmt::format("member {:x} at {} has taken its place, so it stays out; to move the member back, run `{}`",
                  voter->id, JoinText(voter->peer_urls, ","),
                  CtlCommand(members, fmt::format("member replace {} {}", ShellWord(voter->name), urls))));
}

}  // namespace

void MembershipController::Observe(const ClusterView& view, MemberFitness fitness, Time now) {
  // A leader that was paused cannot tell who was silent meanwhile.
  if (view.raft.term != term_ || !view.raft.is_leader() || now - now_ > Timing::kLeaderPause) {
    heard_.clear();
    responded_.clear();
  }
  term_ = view.raft.term;
  now_ = now;
  fitness_ = std::move(fitness);
  // Followers observe this too, so the pause outlasts a change of leader.
  const std::uint32_t size = view.members.declared_size;
  const bool shrinks =
      std::exchange(declared_size_, size) > size || (size > 0 && view.members.config.voters.size() > size);
  if (shrinks) may_grow_at_ = now + Timing::kGrowthPause;
  std::erase_if(heard_, [&](const auto& each) { return view.members.WasRemoved(each.first); });
  std::erase_if(responded_, [&](raft::NodeId id) { return !heard_.contains(id); });
  std::erase_if(waiting_, [&](const auto& each) { return now - each.second > Timing::kCurrent; });
  for (const MemberInfo& member : view.members.members) {
    heard_.try_emplace(member.id, now);
    if (IsActive(view, member.id)) heard_[member.id] = now;
    if (view.members.config.IsVoter(member.id) || (!member.enrolled && IsInSync(view, member.id)))
      backoff_.OnJoined(member);
  }
  // A follower counts as active before its first response.
  responded_.insert(view.raft.self);
  for (const raft::FollowerStatus& follower : view.raft.followers) {
    if (follower.match > raft::Index{}) responded_.insert(follower.id);
  }
}

void MembershipController::NoteRunning(raft::NodeId id) {
  if (!heard_.contains(id)) return;
  heard_[id] = now_;
  responded_.insert(id);
}

Time::duration MembershipController::SilenceOf(raft::NodeId id) const {
  const auto found = heard_.find(id);
  return found == heard_.end() ? Time::duration() : now_ - found->second;
}

// A successor that took the place of a running member would remove a voter with data for one without. At the
// same URL the leader has reached the successor, so the member has gone. Elsewhere it may only be restarting.
bool MembershipController::HasStopped(const MemberInfo& member, const MemberInfo& successor) const {
  return SilenceOf(member.id) >=
         (SharePeerUrl(member, successor) ? Timing::kSilenceAtSameUrl : Timing::kSilenceAtOtherUrl);
}

std::string MembershipController::DescribeSilence(const MemberInfo& member) const {
  return fmt::format("member {:x} has been silent for {} s", member.id,
                     std::chrono::duration_cast<std::chrono::seconds>(SilenceOf(member.id)).count());
}

bool MembershipController::IsPresent(const ClusterView& view, raft::NodeId id) const {
  return (id == view.raft.self || IsInSync(view, id)) && std::ranges::count(fitness_.unfit, id) == 0 &&
         std::ranges::count(view.raft.lost_acknowledged, id) == 0;
}

bool MembershipController::IsHealthy(const ClusterView& view, raft::NodeId id) const {
  return IsPresent(view, id) && std::ranges::count(fitness_.slow, id) == 0;
}

bool MembershipController::ShouldRejoin(const ClusterView& view, raft::NodeId id) const {
  return view.members.declared_size > 0 && std::ranges::count(view.raft.lost_acknowledged, id) > 0 &&
         raft::QuorumAgrees(view.members.config, [&](raft::NodeId each) { return IsHealthy(view, each); });
}

// An applicant always gets a new ID, as a learner. Under its predecessor's ID it would have forgotten that
// one's votes and entries, and as a voter it would enlarge the quorum before it can help to form one.
absl::StatusOr<MembershipController::Enrollment> MembershipController::PlanEnrollment(
    const ClusterView& view, const Applicant& applicant) {
  MemberInfo member = applicant.member;
  CAIRN_ASSERT(member.incarnation && !member.name.empty() && view.members.Find(member.id) == nullptr &&
                   !view.members.WasRemoved(member.id),
               "applicant {:x}", member.id);
  if (view.members.declared_size == 0)
    return absl::UnavailableError("not all members have responded with --self-managed yet");
  CAIRN_ASSIGN_OR_RETURN(const Predecessors before, FindPredecessors(view.members, applicant));
  const auto [voter, learner] = before;
  // A response was lost, or an operator has added the member and waits for that ID.
  if (learner != nullptr &&
      (learner->incarnation ? learner->incarnation == member.incarnation
                            : !responded_.contains(learner->id) && applicant.former_members.empty()))
    return Enrollment{.id = learner->id};
  CAIRN_RETURN_IF_ERROR(CheckNotRetired(view.members, applicant, voter));
  for (const MemberInfo* other : {voter, learner}) {
    if (other == nullptr || HasStopped(*other, member)) continue;
    return absl::UnavailableError(
        fmt::format("member {:x} has its name or peer URL, and may still be running", other->id));
  }
  // A learner that an operator added keeps its role.
  member.enrolled = learner == nullptr || learner->enrolled;
  member.joining = learner != nullptr && learner->joining;
  if (member.enrolled && voter != nullptr) member.replaces = voter->id;
  if (voter == nullptr && learner == nullptr) CAIRN_RETURN_IF_ERROR(CheckRoom(view.members, applicant));
  CAIRN_RETURN_IF_ERROR(backoff_.Admit(member, now_));
  const MemberInfo* const silent = voter != nullptr ? voter : learner;
  Enrollment enrollment{.id = member.id,
                        .change = AdditionOf(member),
                        .evidence = silent == nullptr ? fmt::format("the declared size of {} has room for {}",
                                                                    view.members.declared_size, member.name)
                                                      : fmt::format("{}, and {} asks for its place",
                                                                    DescribeSilence(*silent), member.name)};
  if (learner != nullptr) enrollment.change.steps.push_back({.kind = StepKind::kRemove, .id = learner->id});
  return enrollment;
}

// Decides whether the declared size has a place for an applicant that replaces no member. A shrink removes
// the last names, so the first names get the free places: an applicant also counts those that wait with an
// earlier name. If n4 and n5 wait and the size rises from 3 to 4, n4 gets the place even if n5 asks first. An
// applicant without a place may ask for a larger size with --grow-to.
absl::Status MembershipController::CheckRoom(const Members& members, const Applicant& applicant) {
  const std::string& name = applicant.member.name;
  if (waiting_.size() < kMaxApplications) waiting_[name] = now_;
  for (const MemberInfo& member : members.members) waiting_.erase(member.name);
  const auto taken =
      std::ranges::count_if(members.members,
                            [](const MemberInfo& each) { return !each.learner || IsNewcomer(each); }) +
      std::ranges::count_if(waiting_, [&](const auto& each) { return NamePrecedes(each.first, name); });
  if (taken < members.declared_size) return absl::OkStatus();
  if (applicant.grow_to > members.declared_size && applicant.grow_to <= kMaxDeclaredSize) {
    if (now_ < may_grow_at_) {
      return absl::UnavailableError(
          fmt::format("the cluster has just shrunk to {}, so --grow-to waits for {} s", members.declared_size,
                      Timing::kGrowthPause.count() / 1000));
    }
    asked_size_ = std::max(asked_size_, applicant.grow_to);
    return absl::UnavailableError(fmt::format("it is raising the declared size to {}", applicant.grow_to));
  }
  return absl::ResourceExhaustedError(
      fmt::format("the cluster has its declared size of {}; 'cairnctl cluster resize' changes it",
                  members.declared_size));
}

std::optional<std::uint32_t> MembershipController::TakeGrowth(const ClusterView& view) {
  const std::uint32_t size = std::exchange(asked_size_, 0);
  if (!view.raft.is_leader() || size <= view.members.declared_size || now_ < may_grow_at_)
    return std::nullopt;
  return size;
}

MembershipController::Action MembershipController::PlanNext(const ClusterView& view) const {
  const Members& members = view.members;
  if (!view.raft.is_leader() || members.declared_size == 0 || members.config.joint()) return {};
  std::size_t places = members.config.voters.size();
  for (const MemberInfo& member : ByName(members.members)) {
    if (!member.enrolled) continue;
    const bool has_room = !IsNewcomer(member) || ++places <= members.declared_size;
    if (Action action = PlanForLearner(view, member, has_room); action.acts()) return action;
  }
  return members.config.voters.size() > members.declared_size ? PlanShrink(view) : Action();
}

// Decides whether an enrolled learner is removed, is promoted, or waits. It is removed if the declared size
// has no place for it, if its predecessor has returned, or after a minute of silence. It is promoted once it
// has caught up and its predecessor, if any, has stopped. The same change removes the predecessor, so the
// number of voters stays constant.
//
// Say that n3 is down, and another host enrolls under its name. If n3 responds again before the promotion, n3
// stays a voter, and the learner is removed.
MembershipController::Action MembershipController::PlanForLearner(const ClusterView& view,
                                                                  const MemberInfo& learner,
                                                                  bool has_room) const {
  CAIRN_ASSERT(view.members.config.IsLearner(learner.id), "member {:x}", learner.id);
  const MemberInfo* const predecessor = view.members.Find(learner.replaces);
  const bool must_wait = predecessor != nullptr && !HasStopped(*predecessor, learner);
  const bool has_returned =
      must_wait && responded_.contains(predecessor->id) && IsActive(view, predecessor->id);
  if (!has_room || has_returned || SilenceOf(learner.id) >= Timing::kLearnerSilence) {
    return {.change = OneStep(StepKind::kRemove, learner.id),
            .evidence = !has_room      ? "the declared size has no room for it"
                        : has_returned ? "its predecessor has returned"
                                       : DescribeSilence(learner)};
  }
  if (must_wait || !IsPresent(view, learner.id)) return {};
  Action action{.change = OneStep(StepKind::kAddVoter, learner.id), .evidence = "it has caught up"};
  if (predecessor != nullptr) {
    // Even a slow voter is better than one that is gone.
    action.change.steps.push_back({.kind = StepKind::kRemove, .id = predecessor->id});
    action.evidence += ", and " + DescribeSilence(*predecessor);
  } else if (std::ranges::count(fitness_.slow, learner.id) > 0) {
    // An additional voter that is slow must not be needed for each commit.
    const std::vector<raft::NodeId>& voters = view.members.config.voters;
    const auto healthy = std::ranges::count_if(voters, [&](raft::NodeId id) { return IsHealthy(view, id); });
    if (2 * healthy <= std::ssize(voters) + 1) return {};
  }
  return RequireActiveQuorum(view, action.change).ok() ? action : Action();
}

// Chooses the voter that leaves a cluster above its declared size. It is the one whose name sorts last,
// because a StatefulSet deletes its highest ordinals. A removal takes effect when it is appended, so those
// that remain must have a healthy majority, or nothing would be committed any more. A leader that has to
// leave transfers the leadership first.
//
// A voter that runs is not removed while one that stays is down. In a shrink from five to three with n2 down,
// n5 stays until n2 is repaired or removed.
MembershipController::Action MembershipController::PlanShrink(const ClusterView& view) const {
  std::vector<MemberInfo> voters = ByName(view.members.members);
  std::erase_if(voters, [&](const MemberInfo& member) { return !view.members.config.IsVoter(member.id); });
  CAIRN_ASSERT(voters.size() > view.members.declared_size && voters.size() > 1, "voters={}", voters.size());
  if (voters.front().name.empty())
    return {.obstacle =
                fmt::format("member {:x} has published no name; start it or remove it", voters.front().id)};
  const MemberInfo leaves = voters.back();
  const auto is_healthy = [&](const MemberInfo& member) { return IsHealthy(view, member.id); };
  const auto held_by = [&](const MemberInfo& stays) {
    return Action{.obstacle = fmt::format("{} cannot leave while {}, which stays, is down, behind or "
                                          "unhealthy; repair that member, or remove it",
                                          leaves.name, stays.name)};
  };
  // The voters need a healthy majority after this removal and after the last one, because a shrink that stops
  // halfway would only lose redundancy.
  for (const std::size_t remaining : {voters.size() - 1, std::size_t{view.members.declared_size}}) {
    voters.resize(remaining);
    if (2 * std::ranges::count_if(voters, is_healthy) <= std::ssize(voters))
      return held_by(*std::ranges::find_if_not(voters, is_healthy));
  }
  // The cluster would have its size, but not the redundancy that the operator expects of it.
  for (const MemberInfo& stays : voters) {
    if (!IsPresent(view, stays.id) && IsPresent(view, leaves.id)) return held_by(stays);
  }
  Action action{.evidence = fmt::format("the declared size is {}, and {} has the last name",
                                        view.members.declared_size, leaves.name)};
  if (leaves.id != view.raft.self) action.change = OneStep(StepKind::kRemove, leaves.id);
  for (const MemberInfo& stays : voters) {
    if (leaves.id == view.raft.self && is_healthy(stays)) action.successors.push_back(stays.id);
  }
  CAIRN_ASSERT(action.acts(), "member {:x} is surplus, and has no successor", leaves.id);
  return action;
}

}  // namespace cairn::kv::supervisor
