#include "jepsen/run/repeated_faults.h"

#include <fmt/format.h>

#include <algorithm>

#include "jepsen/cluster/prober.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kLongestRecovery{30'000};
constexpr milliseconds kSettle{200};  // Fault-free time between trials.

// The name of the equivalent nemesis.
const char* FaultOf(LeaderFault fault) {
  if (fault == LeaderFault::kIsolate) return "partition-leader";
  return fault == LeaderFault::kKill ? "kill" : "pause";
}

// REQUIRES: sorted, not empty.
double Percentile(const std::vector<double>& sorted, double part) {
  return sorted[static_cast<std::size_t>(part * static_cast<double>(sorted.size() - 1) + 0.5)];
}

}  // namespace

absl::StatusOr<std::vector<double>> MeasureFailover(const FaultSchedule::Parts& parts,
                                                    const FailoverOptions& options) {
  TortureCluster& cluster = parts.cluster;
  std::vector<double> times;
  for (int trial = 0; trial < options.times; ++trial) {
    parts.progress.SetStatus(fmt::format("{} of {} fail-overs done", trial, options.times));
    CAIRN_RETURN_IF_ERROR(cluster.WaitAllServing(kLongestRecovery));
    if (!Pause(kSettle)) return absl::CancelledError("interrupted");
    CAIRN_ASSIGN_OR_RETURN(const std::size_t leader, cluster.FindLeader(kLongestRecovery));
    const Nanoseconds start = parts.recorder.Now();
    CAIRN_ASSIGN_OR_RETURN(const auto time, TimeFailover(cluster, leader, options.fault, kLongestRecovery));
    times.push_back(std::chrono::duration<double, std::milli>(time).count());
    parts.log.Write(FaultOf(options.fault),
                    {.node = leader, .detail = fmt::format("the leader; {:.0f} ms", times.back())}, start,
                    parts.recorder.Now());
  }
  return times;
}

absl::StatusOr<std::string> CheckFailover(std::vector<double> times, const FailoverOptions& options) {
  std::ranges::sort(times);
  const double median = Percentile(times, 0.5);
  std::string figures = fmt::format("median {:.0f} ms, p90 {:.0f} ms, max {:.0f} ms ({} times)", median,
                                    Percentile(times, 0.9), times.back(), times.size());
  if (options.max_median_ms && median > *options.max_median_ms) {
    return absl::InternalError(
        fmt::format("{}; the limit for the median is {:.0f}", figures, *options.max_median_ms));
  }
  if (options.max_ms && times.back() > *options.max_ms) {
    return absl::InternalError(
        fmt::format("{}; no failover may take longer than {:.0f}", figures, *options.max_ms));
  }
  return figures;
}

namespace {

constexpr milliseconds kRecoveryTimeout{30'000};
constexpr std::int64_t kOperationsBetweenKills = 200;  // Successful ones.

absl::Status KillOne(TortureCluster& cluster, std::size_t victim, milliseconds downtime) {
  // With fewer than three members, no majority remains.
  std::optional<Prober> prober;
  if (cluster.size() > 2) prober.emplace(cluster, victim);  // Connected before the signal.
  cluster.node(victim).Kill();
  if (prober) CAIRN_RETURN_IF_ERROR(prober->FirstAcknowledgement(kRecoveryTimeout).status());
  Pause(downtime);
  CAIRN_RETURN_IF_ERROR(cluster.Start(victim));
  // Only the victim was down.
  return cluster.WaitServing(victim, kRecoveryTimeout);
}

absl::Status KillAll(TortureCluster& cluster) {
  cluster.KillAll();
  CAIRN_RETURN_IF_ERROR(cluster.StartAll());
  return cluster.WaitAllServing(kRecoveryTimeout);
}

}  // namespace

absl::Status WaitForLoad(const FaultSchedule::Parts& parts) {
  const std::int64_t goal = parts.recorder.counts().ok + kOperationsBetweenKills;
  return parts.cluster.Await(fmt::format("{} successful operations", kOperationsBetweenKills),
                             kRecoveryTimeout, [&] { return parts.recorder.counts().ok >= goal; });
}

absl::Status KillRepeatedly(const FaultSchedule::Parts& parts, const KillOptions& options, Rng& rng) {
  for (int kill = 0; kill < options.times; ++kill) {
    parts.progress.SetStatus(fmt::format("{} of {} kills done", kill, options.times));
    CAIRN_RETURN_IF_ERROR(WaitForLoad(parts));
    const milliseconds pause(rng.Below(300));
    const std::size_t victim = static_cast<std::size_t>(kill) % parts.cluster.size();
    const Nanoseconds start = parts.recorder.Now();
    if (options.all_at_once) {
      Pause(pause);
      CAIRN_RETURN_IF_ERROR(KillAll(parts.cluster));
      parts.log.Write("kill", {.node = std::nullopt, .detail = "all"}, start, parts.recorder.Now());
    } else {
      CAIRN_RETURN_IF_ERROR(KillOne(parts.cluster, victim, pause));
      parts.log.Write("kill", {.node = victim, .detail = "in turn"}, start, parts.recorder.Now());
    }
  }
  return absl::OkStatus();
}

}  // namespace cairn::jepsen
