#include <chrono>
#include <string>
#include <vector>

#include "cmd/cairn-bench/compare/load_driver.h"
#include "cmd/cairn-bench/compare/trials/trials.h"
#include "jepsen/cluster/prober.h"
#include "raft/base/status.h"

namespace cairn::bench {
namespace {

constexpr std::chrono::seconds kFailoverTimeout{30};
constexpr std::chrono::milliseconds kSettle{200};  // Lets a restarted member reconnect to all peers.

absl::Status MeasureFailovers(jepsen::TortureCluster& cluster, BenchTarget target, jepsen::LeaderFault fault,
                              const TrialContext& context) {
  const ComparedLoad load =
      fault == jepsen::LeaderFault::kKill ? ComparedLoad::kLeaderKilled : ComparedLoad::kLeaderFrozen;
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
  context.comparison.measurements[{target, load}].push_back(MeasurementOf(times));
  return absl::OkStatus();
}

absl::Status MeasureBothFaults(BenchTarget target, const TrialContext& context) {
  CAIRN_ASSIGN_OR_RETURN(const auto servers, StartServers(target, context.options, context.directory));
  CAIRN_RETURN_IF_ERROR(MeasureFailovers(servers->cluster(), target, jepsen::LeaderFault::kKill, context));
  return MeasureFailovers(servers->cluster(), target, jepsen::LeaderFault::kPause, context);
}

}  // namespace

absl::Status RunFailoverTrial(const TrialContext& context) {
  if (context.options.failovers == 0) return absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(MeasureBothFaults(BenchTarget::kCairn, context));
  return MeasureBothFaults(BenchTarget::kEtcd, context);
}

}  // namespace cairn::bench
