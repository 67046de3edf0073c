#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "kv/membership/plan.h"

namespace cairn::kv {

// A process that asks to join, and has proved that it may.
struct Applicant {
  MemberInfo member;  // With an unused ID, its name, its URLs and its incarnation.
  std::vector<raft::NodeId> former_members = {};  // The owners of the files that it will set aside.
};

// The leader's rules for a self-managed cluster (docs/adr/0035-self-managed-membership.md). It does no I/O,
// so the simulator runs it too. A plan may be proposed only if its view was taken after a read barrier, with
// no other change in flight. Not thread-safe.
class MembershipController {
 public:
  using Time = std::chrono::steady_clock::time_point;

  // How long a member must be silent before another takes its place: at its own address, where it can no
  // longer listen, and at another one.
  static constexpr std::chrono::seconds kSilenceAtSameUrl{1};
  static constexpr std::chrono::seconds kSilenceAtOtherUrl{10};
  // How long a silent learner keeps its place.
  static constexpr std::chrono::seconds kLearnerTimeout{60};

  struct Enrollment {
    raft::NodeId id;
    raft::MembershipChange change = {};  // Without steps if the member has been added already.
  };

  // At most one field is set.
  struct Action {
    raft::MembershipChange change = {};
    std::optional<raft::NodeId> transfer_to = {};
    std::string obstacle = {};
  };

  // Call several times a second, and before each plan. `unfit` are quarantined or degraded.
  void Observe(const ClusterView& view, std::vector<raft::NodeId> unfit, Time now);
  // The member has responded, although it has no Raft stream.
  void NoteRunning(raft::NodeId id);

  // An error says what the applicant waits for.
  absl::StatusOr<Enrollment> PlanEnrollment(const ClusterView& view, const Applicant& applicant);
  // The next step towards the declared size.
  [[nodiscard]] Action PlanNext(const ClusterView& view) const;
  // Whether `id` runs on an older copy of its disk, and the others are a healthy majority without it.
  [[nodiscard]] bool ShouldRejoin(const ClusterView& view, raft::NodeId id) const;

 private:
  [[nodiscard]] Time::duration SilenceOf(raft::NodeId id) const;
  [[nodiscard]] bool HasStopped(const MemberInfo& member, const MemberInfo& successor) const;
  [[nodiscard]] bool IsHealthy(const ClusterView& view, raft::NodeId id) const;
  absl::Status CheckRoom(const Members& members, const std::string& name);
  [[nodiscard]] raft::MembershipChange PlanForLearner(const ClusterView& view, const MemberInfo& learner,
                                                      bool has_room) const;
  [[nodiscard]] Action PlanShrink(const ClusterView& view) const;

  Time now_;
  raft::Term term_;
  std::vector<raft::NodeId> unfit_;
  std::map<raft::NodeId, Time> heard_;   // Or when this leader first listed the member.
  std::set<raft::NodeId> responded_;     // Those that were heard in this term.
  std::map<std::string, Time> waiting_;  // When each newcomer last asked, by name.
};

}  // namespace cairn::kv
