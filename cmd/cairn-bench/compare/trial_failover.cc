#include <chrono>
#include <vector>

#include "cmd/cairn-bench/compare/meter.h"
#include "cmd/cairn-bench/compare/trials.h"
#include "jepsen/cluster/prober.h"
#include "raft/base/status.h"

namespace cairn::bench {
namespace {

constexpr std::chrono::seconds kFailoverPatience{30};
constexpr std::chrono::milliseconds kSettle{200};  // Lets a restarted member reconnect to all peers.

absl::Status Strike(jepsen::Cluster& cluster, Load load, jepsen::Blow blow, const TrialGround& ground) {
  ProgressLine progress{std::string(NameOf(load))};
  const Clock::time_point began = Clock::now();
  std::vector<Clock::duration> times;
  for (int strike = 1; strike <= ground.options.failovers; ++strike) {
    CAIRN_RETURN_IF_ERROR(cluster.WaitAllServing(kFailoverPatience));
    if (!jepsen::Pause(kSettle)) return absl::CancelledError("interrupted");
    CAIRN_ASSIGN_OR_RETURN(const std::size_t leader, cluster.FindLeader(kFailoverPatience));
    CAIRN_ASSIGN_OR_RETURN(times.emplace_back(),
                           jepsen::TimeFailover(cluster, leader, blow, kFailoverPatience));
    progress.Show(Clock::now() - began, strike, /*failed=*/0);
  }
  ground.comparison.measurements[{Contender::kCairn, load}].push_back(MeasurementOf(times));
  return absl::OkStatus();
}

}  // namespace

absl::Status TryFailover(const TrialGround& ground) {
  if (ground.options.failovers == 0) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<jepsen::Cluster> cluster,
                         StartCluster(ground.options.cairn, 3, ground.options, ground.directory));
  CAIRN_RETURN_IF_ERROR(Strike(*cluster, Load::kLeaderKilled, jepsen::Blow::kKill, ground));
  return Strike(*cluster, Load::kLeaderFrozen, jepsen::Blow::kFreeze, ground);
}

}  // namespace cairn::bench
