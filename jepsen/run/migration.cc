#include "jepsen/run/migration.h"

#include <fmt/format.h>

#include <algorithm>
#include <csignal>

#include "jepsen/cluster/cluster.h"
#include "raft/base/join_text.h"
#include "raft/base/status.h"

namespace cairn::jepsen {

absl::StatusOr<std::vector<StepFault>> StepFault::Select(const MigrationOptions& options,
                                                         std::span<const std::string_view> steps) {
  std::vector<StepFault> faults;
  for (const auto& [step, name] : options.faults) {
    if (!std::ranges::contains(steps, step)) {
      return absl::InvalidArgumentError(
          fmt::format("--at {}: the steps of --way {} are {}", step, options.way, JoinText(steps, ", ")));
    }
    const auto kind = std::ranges::find(kStepFaultKinds, name, &StepFaultKind::name);
    if (kind == kStepFaultKinds.end())
      return absl::InvalidArgumentError(fmt::format("the fault {} is not known; --help lists them", name));
    faults.push_back(StepFault(step, *kind));
  }
  return faults;
}

std::string StepFault::description() const { return fmt::format("{} at {}", kind_.name, step_); }

std::vector<std::size_t> StepFault::Victims(const TortureCluster& cluster, std::size_t leader) const {
  if (kind_.victim == StepVictim::kLeader) return {leader};
  if (kind_.victim == StepVictim::kFollower) return {(leader + 1) % cluster.size()};
  std::vector<std::size_t> all;
  for (std::size_t node = 0; kind_.victim == StepVictim::kAll && node < cluster.size(); ++node)
    all.push_back(node);
  return all;
}

void StepFault::Begin(const FaultSchedule::Parts& parts, TortureCluster& cluster, std::size_t leader) {
  start_ = parts.recorder.Now();
  victims_ = Victims(cluster, leader);
  if (kind_.action == StepAction::kKill) cluster.Kill(victims_);
  if (kind_.action == StepAction::kPause) cluster.node(leader).Signal(SIGSTOP);
  if (kind_.action == StepAction::kPartition) Isolate(cluster, leader);
}

absl::Status StepFault::Heal(TortureCluster& cluster) const {
  for (const std::size_t node : victims_) {
    if (kind_.action == StepAction::kKill) CAIRN_RETURN_IF_ERROR(cluster.Start(node));
    if (kind_.action == StepAction::kPause) cluster.node(node).Signal(SIGCONT);
    if (kind_.action == StepAction::kPartition) SetLinksOf(cluster, node, {});
  }
  return absl::OkStatus();
}

void StepFault::Record(const FaultSchedule::Parts& parts, std::string_view hit) const {
  FaultRecord record{.node = {}, .detail = "aimed at " + step_, .outcome = fmt::format("hit {}", hit)};
  if (victims_.size() == 1 && !kind_.on_etcd) record.node = victims_.front();
  parts.log.Write(kind_.name, record, start_, parts.recorder.Now());
}

void StepFault::RecordMiss(const FaultSchedule::Parts& parts) const {
  const Nanoseconds now = parts.recorder.Now();
  parts.log.Write(kind_.name, {.node = {}, .detail = "aimed at " + step_, .outcome = "missed"}, now, now);
}

}  // namespace cairn::jepsen
