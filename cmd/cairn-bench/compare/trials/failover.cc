#include <chrono>
#include <vector>

#include "cmd/cairn-bench/compare/load_driver.h"
#include "cmd/cairn-bench/compare/trials/trials.h"
#include "jepsen/cluster/prober.h"
#include "raft/base/status.h"

namespace cairn::bench {
namespace {

constexpr std::chrono::seconds kFailoverTimeout{30};
constexpr std::chrono::milliseconds kSettle{200};  // Lets a restarted member reconnect to all peers.

absl::Status MeasureFailovers(jepsen::TortureCluster& cluster, ComparedLoad load, jepsen::LeaderFault fault,
                              const TrialContext& context) {
  ProgressLine progress{std::string(NameOf(load))};
  const Clock::time_point began = Clock::now();
  std::vector<Clock::duration> times;
  for (int failover = 1; failover <= context.options.failovers; ++failover) {
    CAIRN_RETURN_IF_ERROR(cluster.WaitAllServing(kFailoverTimeout));
    if (!jepsen::Pause(kSettle)) return absl::CancelledError("interrupted");
    CAIRN_ASSIGN_OR_RETURN(const std::size_t leader, cluster.FindLeader(kFailoverTimeout));
    CAIRN_ASSIGN_OR_RETURN(times.emplace_back(),
                           jepsen::TimeFailover(cluster, leader, fault, kFailoverTimeout));
    progress.Show(Clock::now() - began, failover, /*failed=*/0);
  }
  context.comparison.measurements[{BenchTarget::kCairn, load}].push_back(MeasurementOf(times));
  return absl::OkStatus();
}

}  // namespace

absl::Status RunFailoverTrial(const TrialContext& context) {
  if (context.options.failovers == 0) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<jepsen::TortureCluster> cluster,
                         StartCluster(context.options.cairn, 3, context.options, context.directory));
  CAIRN_RETURN_IF_ERROR(
      MeasureFailovers(*cluster, ComparedLoad::kLeaderKilled, jepsen::LeaderFault::kKill, context));
  return MeasureFailovers(*cluster, ComparedLoad::kLeaderFrozen, jepsen::LeaderFault::kPause, context);
}

}  // namespace cairn::bench
