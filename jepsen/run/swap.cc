// Kills etcd, and starts cairnd on its data directories and ports.
#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "jepsen/checker/analysis.h"
#include "jepsen/cluster/cluster.h"
#include "jepsen/cluster/server_log.h"
#include "jepsen/run/diverged_etcd.h"
#include "jepsen/run/migration.h"
#include "jepsen/run/repeated_faults.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

constexpr std::chrono::milliseconds kSwapDowntime{300};

absl::Status CheckSwapFaults(const std::vector<StepFault>& faults) {
  for (const StepFault& fault : faults) {
    if (fault.kind().action == StepAction::kAbort)
      return absl::InvalidArgumentError("the fault abort needs --way live");
    if (fault.kind().on_etcd != (fault.step() == "stop")) {
      return absl::InvalidArgumentError(
          fmt::format("{}: etcd runs in the step stop, and cairn in the others", fault.description()));
    }
  }
  return absl::OkStatus();
}

class ProgramSwap final : public Migration {
 public:
  ProgramSwap(TortureCluster& cluster, std::vector<StepFault> faults)
      : cluster_(cluster), faults_(std::move(faults)), cairnd_(cluster.node(0).program()) {}

  absl::Status StartEtcd(const std::string& etcd);
  std::vector<std::string> known_bugs() const override {
    return {std::string(kCompactionHidesDeletions.name), std::string(kProgressAheadOfEvents.name),
            std::string(kProgressBehindEvents.name)};
  }
  absl::Status Run(const FaultSchedule::Parts& parts) override;

 private:
  absl::Status KillEtcd(const FaultSchedule::Parts& parts);
  absl::Status Inject(const FaultSchedule::Parts& parts, StepFault& fault);

  TortureCluster& cluster_;
  std::vector<StepFault> faults_;
  const ServerNode::Program cairnd_;
  StepLog steps_;
  std::size_t leader_ = 0;  // At first etcd's.
};

absl::Status ProgramSwap::StartEtcd(const std::string& etcd) {
  for (std::size_t node = 0; node < cluster_.size(); ++node) {
    cluster_.node(node).program() = {.server = etcd, .flags = EtcdFlags()};
    steps_.Follow(cluster_.node(node).config().log);
    // Hidden from the proxies: etcd dials a dead peer so often that identifying it would stall the other
    // links.
    CAIRN_RETURN_IF_ERROR(cluster_.node(node).Start());
  }
  return cluster_.WaitAllServing(kStepTimeout);
}

absl::Status ProgramSwap::KillEtcd(const FaultSchedule::Parts& parts) {
  CAIRN_ASSIGN_OR_RETURN(leader_, cluster_.FindLeader(kStepTimeout));
  std::size_t killed = 0;
  for (StepFault& fault : faults_) {
    if (!fault.kind().on_etcd) continue;
    fault.Begin(parts, cluster_, leader_);
    killed += fault.Victims(cluster_, leader_).size();
    // The others go on, so the victim's log lacks acknowledged writes.
    if (2 * killed < cluster_.size()) CAIRN_RETURN_IF_ERROR(WaitForLoad(parts));
    fault.Record(parts, fault.step());
  }
  cluster_.KillAll();
  return absl::OkStatus();
}

absl::Status ProgramSwap::Inject(const FaultSchedule::Parts& parts, StepFault& fault) {
  parts.progress.SetStatus(fault.description());
  const std::vector<std::size_t> victims = fault.Victims(cluster_, leader_);
  // One member imports and replays first, and counts as the leader from then on. The others copy its store.
  const bool finds_leader =
      fault.step() == "replay" || (fault.step() == "import" && fault.kind().victim == StepVictim::kLeader);
  const std::optional<std::size_t> only =
      victims.size() == 1 && !finds_leader ? std::optional(victims.front()) : std::nullopt;
  // A member that has joined the Raft group begins no further step.
  ServerLog log(cluster_.node(only.value_or(0)).config().log);
  std::optional<std::size_t> member;
  CAIRN_RETURN_IF_ERROR(cluster_.Await("the step", kStepTimeout, [&] {
    const bool joined =
        std::ranges::any_of(log.NewLines(), [](const std::string& line) { return !LeaderIn(line).empty(); });
    const bool skipped = fault.step() == "replay" && steps_.Find("commit", only);
    member = steps_.Find(fault.step(), only);
    return member || skipped || joined;
  }));
  if (!member) {
    fault.RecordMiss(parts);
    return absl::OkStatus();
  }
  if (finds_leader) leader_ = *member;
  fault.Begin(parts, cluster_, leader_);
  const std::string hit = steps_.Current(*member);
  Pause(kSwapDowntime);
  if (fault.kind().action == StepAction::kKill) steps_.Skip();  // A restart repeats steps.
  fault.Record(parts, hit);
  return fault.Heal(cluster_);
}

absl::Status ProgramSwap::Run(const FaultSchedule::Parts& parts) {
  // Long enough for etcd to commit its database several times, and for leases to be renewed.
  Pause(std::chrono::seconds(1));
  CAIRN_RETURN_IF_ERROR(WaitForLoad(parts));
  CAIRN_RETURN_IF_ERROR(KillEtcd(parts));
  for (const auto& workload : parts.workloads) workload->OnSwap();
  for (std::size_t node = 0; node < cluster_.size(); ++node) {
    cluster_.node(node).program() = cairnd_;
    cluster_.node(node).gate().Delay(kStepDelay);
    SetLinksOf(cluster_, node, {.delay = kStepDelay});
  }
  CAIRN_RETURN_IF_ERROR(cluster_.StartAll());
  for (StepFault& fault : faults_) {
    if (!fault.kind().on_etcd) CAIRN_RETURN_IF_ERROR(Annotate(Inject(parts, fault), fault.description()));
  }
  return cluster_.WaitAllServing(kStepTimeout);
}

}  // namespace

absl::StatusOr<std::unique_ptr<Migration>> PrepareSwap(const MigrationOptions& options,
                                                       TortureCluster& cluster) {
  CAIRN_ASSIGN_OR_RETURN(std::vector<StepFault> faults, StepFault::Select(options, kSwapSteps));
  CAIRN_RETURN_IF_ERROR(CheckSwapFaults(faults));
  auto swap = std::make_unique<ProgramSwap>(cluster, std::move(faults));
  CAIRN_RETURN_IF_ERROR(Annotate(swap->StartEtcd(options.etcd), "etcd does not start"));
  if (options.diverged) CAIRN_RETURN_IF_ERROR(DivergeEtcd(cluster));
  return swap;
}

}  // namespace cairn::jepsen
