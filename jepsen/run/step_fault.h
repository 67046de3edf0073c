#pragma once

#include <absl/status/statusor.h>

#include <array>
#include <chrono>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "jepsen/run/fault_schedule.h"
#include "jepsen/run/options.h"

namespace cairn::jepsen {

enum class StepAction : std::uint8_t { kNone, kAbort, kKill, kPause, kPartition };
enum class StepVictim : std::uint8_t { kNobody, kLeader, kFollower, kAll };

struct StepFaultKind {
  std::string_view name;
  StepAction action = StepAction::kNone;
  StepVictim victim = StepVictim::kNobody;
  bool on_etcd = false;
};

inline constexpr auto kStepFaultKinds = std::to_array<StepFaultKind>({
    {"none"},
    {"abort", StepAction::kAbort},
    {"kill-leader", StepAction::kKill, StepVictim::kLeader},
    {"kill-follower", StepAction::kKill, StepVictim::kFollower},
    {"kill-all", StepAction::kKill, StepVictim::kAll},
    {"pause-leader", StepAction::kPause, StepVictim::kLeader},
    {"partition-leader", StepAction::kPartition, StepVictim::kLeader},
    {"kill-etcd-leader", StepAction::kKill, StepVictim::kLeader, /*on_etcd=*/true},
    {"kill-etcd-follower", StepAction::kKill, StepVictim::kFollower, /*on_etcd=*/true},
    {"kill-etcd-all", StepAction::kKill, StepVictim::kAll, /*on_etcd=*/true},
});

// A fault that is aimed at one step of a migration. Main thread only.
class StepFault {
 public:
  // Resolves --at. Returns InvalidArgument for an unknown fault, or a step that is not among `steps`.
  static absl::StatusOr<std::vector<StepFault>> Select(const MigrationOptions& options,
                                                       std::span<const std::string_view> steps);

  const std::string& step() const { return step_; }
  const StepFaultKind& kind() const { return kind_; }
  std::string description() const;  // "kill-all at fence"
  std::vector<std::size_t> Victims(const TortureCluster& cluster, std::size_t leader) const;

  void Begin(const FaultSchedule::Parts& parts, TortureCluster& cluster, std::size_t leader);
  absl::Status Heal(TortureCluster& cluster) const;
  // `hit` is the step that was running once the fault was in place.
  void Record(const FaultSchedule::Parts& parts, std::string_view hit) const;
  // Instead of the three above, if the migration had passed the step for good.
  void RecordMiss(const FaultSchedule::Parts& parts) const;

 private:
  StepFault(std::string step, const StepFaultKind& kind) : step_(std::move(step)), kind_(kind) {}

  std::string step_;
  StepFaultKind kind_;
  std::vector<std::size_t> victims_;
  Nanoseconds start_ = 0;
};

}  // namespace cairn::jepsen
