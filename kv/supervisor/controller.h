#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "kv/membership/plan.h"
#include "kv/model/member.h"
#include "kv/supervisor/timing.h"

namespace cairn::kv::supervisor {

// Limits how often one host gets a new member ID, since the cluster remembers each ID for ever. A host is
// recognized by its name and by its peer URL. Not thread-safe.
class JoinBackoff {
 public:
  // Attempts in a row that may fail before the delay begins. It then doubles, from 2 s to kMaxJoinDelay.
  static constexpr int kFreeAttempts = 3;
  // Even a host whose members all come to vote gets only this many IDs at once, and then one per
  // kMaxJoinDelay.
  static constexpr int kBurst = 50;

  // Counts an attempt, once for each incarnation, or says how long the host must wait.
  absl::Status Admit(const MemberInfo& applicant, Time now);
  void OnJoined(const MemberInfo& member);  // The host has become what it applied for.

  // The names of the hosts that have recently had to wait.
  [[nodiscard]] std::vector<std::string> Delayed(Time now) const;

 private:
  struct Host {
    std::string name;
    raft::Incarnation incarnation;  // Of the last attempt.
    int attempts = 0;               // Since one has joined.
    Time last;
    Time paid_until;  // Each attempt adds kMaxJoinDelay.
    bool was_delayed = false;

    [[nodiscard]] Time NextAttempt() const;
  };

  std::map<std::string, Host> hosts_;
};

// A process that asks to join, and has proved that it may.
struct Applicant {
  MemberInfo member;  // With an unused ID, its name, its URLs and its incarnation.
  std::vector<raft::NodeId> former_members = {};  // The owners of the files that it will set aside.
  raft::NodeId removed_member = {};               // The files' owner, if known to be a removed voter.
  std::uint32_t grow_to = 0;                      // The size to declare if there is no place for it.
};

// The members that a change of voters cannot rely on.
struct MemberFitness {
  std::vector<raft::NodeId> unfit = {};  // Quarantined, or without an entry that would show that they run.
  std::vector<raft::NodeId> slow = {};   // Degraded. They still count for the quorum.
};

// The leader's rules for a self-managed cluster (docs/internals/membership.md). It does no I/O,
// so the simulator runs it too. A plan may be proposed only if its view was taken after a read barrier, with
// no other change in flight. Not thread-safe.
class MembershipController {
 public:
  struct Enrollment {
    raft::NodeId id;
    raft::MembershipChange change = {};  // Without steps if the member has been added already.
    std::string evidence = {};
  };

  // At most one of the first three is set.
  struct Action {
    raft::MembershipChange change = {};
    std::vector<raft::NodeId> successors = {};  // The leader is surplus, and one of these should lead.
    std::string obstacle = {};
    std::string evidence = {};  // For the log.

    [[nodiscard]] bool acts() const { return !change.steps.empty() || !successors.empty(); }
  };

  // Call several times a second, and before each plan.
  void Observe(const ClusterView& view, MemberFitness fitness, Time now);
  // The member has responded, although it has no Raft stream.
  void NoteRunning(raft::NodeId id);

  // An error says what the applicant waits for.
  absl::StatusOr<Enrollment> PlanEnrollment(const ClusterView& view, const Applicant& applicant);
  // The size that an applicant has asked for since the last call, if the leader should declare it.
  std::optional<std::uint32_t> TakeGrowth(const ClusterView& view);
  // The next step towards the declared size.
  [[nodiscard]] Action PlanNext(const ClusterView& view) const;
  // Whether `id` runs on an older copy of its disk, and the others are a healthy majority without it.
  [[nodiscard]] bool ShouldRejoin(const ClusterView& view, raft::NodeId id) const;
  [[nodiscard]] const JoinBackoff& backoff() const { return backoff_; }

 private:
  [[nodiscard]] Time::duration SilenceOf(raft::NodeId id) const;
  [[nodiscard]] bool HasStopped(const MemberInfo& member, const MemberInfo& successor) const;
  [[nodiscard]] bool IsPresent(const ClusterView& view, raft::NodeId id) const;  // In sync, and not unfit.
  [[nodiscard]] bool IsHealthy(const ClusterView& view, raft::NodeId id) const;  // And not slow.
  [[nodiscard]] std::string DescribeSilence(const MemberInfo& member) const;
  absl::Status CheckRoom(const Members& members, const Applicant& applicant);
  [[nodiscard]] Action PlanForLearner(const ClusterView& view, const MemberInfo& learner,
                                      bool has_room) const;
  [[nodiscard]] Action PlanShrink(const ClusterView& view) const;

  Time now_;
  raft::Term term_;
  MemberFitness fitness_;
  JoinBackoff backoff_;
  std::uint32_t declared_size_ = 0;
  std::uint32_t asked_size_ = 0;
  Time may_grow_at_;
  std::map<raft::NodeId, Time> heard_;   // Or when this leader first listed the member.
  std::set<raft::NodeId> responded_;     // The members that were heard in this term.
  std::map<std::string, Time> waiting_;  // When each newcomer last asked, by name.
};

}  // namespace cairn::kv::supervisor
