#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "cairn/member_health.pb.h"
#include "kv/health/progress_monitor.h"
#include "kv/membership/plan.h"
#include "kv/model/degradation.h"

namespace cairn::kv::health {

// Decides whether this member is degraded, and who should lead in its place
// (docs/adr/0036-degraded-members.md). It does no I/O: after each sample, the owner exchanges reports with
// its peers if wants_reports(), and then calls Decide(). Not thread-safe.
class HealthPolicy {
 public:
  // How long a member must have been healthy, under one leader, before it leads by its priority.
  static constexpr std::chrono::seconds kPriorityDelay{10};

  struct Decision {
    Degradation::Level level = Degradation::Level::kNone;
    std::string cause = {};
    std::optional<raft::NodeId> transfer_to = {};
  };

  explicit HealthPolicy(std::int64_t priority) { own_.set_priority(priority); }

  void AddSample(Sample sample, const raft::GroupStatus& status, bool serves);
  void AddReport(const v1::HealthReport& report);  // REQUIRES: it is from another member.
  [[nodiscard]] bool wants_reports() const;
  Decision Decide(const ClusterView& view);

  [[nodiscard]] const v1::HealthReport& own_report() const { return own_; }
  [[nodiscard]] const v1::HealthReport* ReportOf(raft::NodeId peer) const;  // Null without a recent one.

 private:
  struct Received {
    v1::HealthReport report;
    Time time;
  };

  [[nodiscard]] bool IsAlike(const v1::HealthReport& peer) const;
  [[nodiscard]] bool IsMuchBetter(const v1::HealthReport& peer) const;
  [[nodiscard]] bool IsOutlier(const raft::MemberConfig& config) const;
  [[nodiscard]] bool IsPreferred(const v1::HealthReport& peer) const;
  [[nodiscard]] std::optional<raft::NodeId> ChooseSuccessor(const ClusterView& view) const;

  ProgressMonitor monitor_;
  v1::HealthReport own_;
  std::map<raft::NodeId, Received> peers_;
  Time now_;
  std::optional<Symptom> symptom_;  // The last one stays while the member is degraded.
  bool has_symptom_ = false;
  Time symptom_since_;
  Time degraded_until_;
  Time overloaded_until_;  // Until then, starvation counts as the load of any leader.

  raft::Term term_;
  std::optional<raft::NodeId> leader_;
  bool is_leader_ = false;
  bool is_voter_ = false;
  bool leader_is_preferred_ = false;
  Time stable_from_;
  Time next_transfer_;
  // A delay that doubles while its cause recurs within an hour.
  struct Backoff {
    void Extend(Time now);

    std::chrono::seconds delay{0};
    Time last = {};
  };
  Backoff after_degradation_;
  Backoff after_priority_transfer_;
};

}  // namespace cairn::kv::health
