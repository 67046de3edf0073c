#include <algorithm>
#include <chrono>
#include <future>
#include <thread>
#include <utility>

#include "cmd/cairn-bench/compare/load_driver.h"
#include "cmd/cairn-bench/compare/trials/trials.h"
#include "raft/base/status.h"

namespace cairn::bench {
namespace {

namespace pb = kv::client::pb;

constexpr std::size_t kVoters = 3;
constexpr std::size_t kLearner = kVoters;  // Index in the cluster.
constexpr std::chrono::seconds kMaintenanceTimeout{30};
constexpr std::chrono::milliseconds kLearnerLag{200};

// Starts three members, and leaves a free slot for a fourth.
absl::StatusOr<std::unique_ptr<jepsen::TortureCluster>> StartWithFreeSlot(const TrialContext& context) {
  CAIRN_ASSIGN_OR_RETURN(
      std::unique_ptr<jepsen::TortureCluster> cluster,
      StartCluster(context.options.cairn, kVoters + 1, context.options, context.directory));
  cluster->node(kLearner).Stop(kMaintenanceTimeout);
  CAIRN_RETURN_IF_ERROR(cluster->RemoveMember(kLearner));
  return cluster;
}

// Waits until the learner lags the leader by at most kLearnerLag.
absl::Status WaitForLearner(jepsen::TortureCluster& cluster, std::size_t leader) {
  kv::client::Maintenance& maintenance = cluster.client().maintenance();
  for (const auto end = Clock::now() + kMaintenanceTimeout; Clock::now() < end;) {
    CAIRN_RETURN_IF_ERROR(cluster.CheckAlive());
    CAIRN_ASSIGN_OR_RETURN(const pb::StatusResponse ahead, maintenance.Status(leader));
    std::this_thread::sleep_for(kLearnerLag);
    const absl::StatusOr<pb::StatusResponse> behind = maintenance.Status(kLearner);
    if (behind.ok() && behind->raftappliedindex() >= ahead.raftappliedindex()) return absl::OkStatus();
  }
  return absl::DeadlineExceededError("the learner did not catch up");
}

// Returns when the backup is read and the learner has caught up; the compaction may still be running.
absl::Status RunMaintenance(jepsen::TortureCluster& cluster, std::size_t leader) {
  kv::client::Client& client = cluster.client();
  CAIRN_ASSIGN_OR_RETURN(const pb::StatusResponse status, client.maintenance().Status(leader));
  pb::CompactionRequest compaction;
  compaction.set_revision(status.header().revision());
  CAIRN_RETURN_IF_ERROR(client.kv().Compact(compaction).status());
  std::future<absl::Status> backup = std::async(std::launch::async, [&] {
    kv::client::CallOptions options;
    options.timeout = kMaintenanceTimeout;
    return client.maintenance().Snapshot(leader, options,
                                         [](const pb::SnapshotResponse&) { return absl::OkStatus(); });
  });
  CAIRN_RETURN_IF_ERROR(cluster.AddLearner(kLearner).status());
  CAIRN_RETURN_IF_ERROR(WaitForLearner(cluster, leader));
  return backup.get();
}

}  // namespace

absl::Status RunMaintenanceTrial(const TrialContext& context) {
  const CompareOptions& options = context.options;
  if (options.many_keys == 0) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<jepsen::TortureCluster> cluster, StartWithFreeSlot(context));
  const auto first = cluster->endpoints().begin();
  LoadDriver driver("maintenance", BenchTarget::kCairn, {first, first + kVoters}, context.comparison);
  CAIRN_RETURN_IF_ERROR(driver.Fill(Pipelined(OptionsOf(ComparedLoad::kFillMany, options))).status());
  // This also creates the history to compact.
  CAIRN_ASSIGN_OR_RETURN(const Measurement highest,
                         driver.Run("peak throughput", OptionsOf(ComparedLoad::kPut, options)));

  LoadOptions paced = OptionsOf(ComparedLoad::kPutWithoutMaintenance, options);
  paced.rate = std::max(highest.PerSecond() / 4, 10.0);  // A paced load needs a rate above 0.
  paced.duration *= 4;
  LoadOptions baseline = paced;
  baseline.warm_up = 2 * options.duration;  // Drains the prefill's backlog, which would slow the baseline.
  CAIRN_RETURN_IF_ERROR(driver.Measure(ComparedLoad::kPutWithoutMaintenance, baseline));

  CAIRN_ASSIGN_OR_RETURN(const std::size_t leader, cluster->FindLeader(kMaintenanceTimeout));
  const double external_cpu = context.comparison.external_cpu;  // The learner would count as noise.
  std::future<absl::StatusOr<Measurement>> load = std::async(
      std::launch::async, [&] { return driver.Run(NameOf(ComparedLoad::kPutDuringMaintenance), paced); });
  load.wait_for(paced.warm_up);
  CAIRN_RETURN_IF_ERROR(RunMaintenance(*cluster, leader));
  if (load.wait_for(std::chrono::seconds(0)) == std::future_status::ready) {
    context.comparison.failed_trials.push_back(
        absl::DeadlineExceededError("the end of the maintenance was not measured: make --duration longer"));
  }
  CAIRN_ASSIGN_OR_RETURN(Measurement during, load.get());
  context.comparison.external_cpu = external_cpu;
  driver.Record(ComparedLoad::kPutDuringMaintenance, std::move(during));
  return absl::OkStatus();
}

}  // namespace cairn::bench
