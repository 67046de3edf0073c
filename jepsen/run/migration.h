#pragma once

#include <absl/status/statusor.h>

#include <array>
#include <chrono>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "jepsen/run/fault_schedule.h"
#include "jepsen/run/options.h"
#include "jepsen/workload/workload.h"

namespace cairn::jepsen {

// Replaces etcd with cairn under load, and injects faults at chosen steps. Main thread only.
class Migration {
 public:
  virtual ~Migration() = default;

  // The bugs of etcd that the history may show.
  virtual std::vector<std::string> known_bugs() const { return {}; }
  // Adds the clients that stay on etcd. The workloads must not outlive this object.
  virtual void AddClients(WorkloadContext& /*context*/) const {}
  // Returns once cairn has replaced etcd. An error means that either misbehaved or did not recover.
  virtual absl::Status Run(const FaultSchedule::Parts& parts) = 0;

 protected:
  static constexpr std::chrono::milliseconds kStepTimeout{60'000};
  // Added to syncs and links, so that a step lasts long enough for a fault to hit it.
  static constexpr std::chrono::milliseconds kStepDelay{20};

  // Quick elections, and snapshot records in the WAL of a short run.
  static std::vector<std::string> EtcdFlags() {
    return {"--heartbeat-interval=50", "--election-timeout=500", "--snapshot-count=100"};
  }
};

// As cairnd logs them, except for "stop", in which the harness kills etcd.
inline constexpr auto kSwapSteps =
    std::to_array<std::string_view>({"stop", "inspect", "agree", "import", "replay", "commit", "converted"});
inline constexpr auto kLiveSteps =
    std::to_array<std::string_view>({"download", "load", "follow", "verify", "hold", "fence", "catch-up",
                                     "unfence", "compare", "serve", "leases", "complete"});

// Each returns once etcd serves. `cluster` is cairn's: it has not been started, and must outlive the result.
absl::StatusOr<std::unique_ptr<Migration>> PrepareSwap(const MigrationOptions& options,
                                                       TortureCluster& cluster);
absl::StatusOr<std::unique_ptr<Migration>> PrepareTakeover(const MigrationOptions& options,
                                                           TortureCluster& cluster,
                                                           const std::string& folder);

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
