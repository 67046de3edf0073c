#include "jepsen/run/kills.h"

#include <fmt/format.h>

#include <csignal>

#include "jepsen/cluster/prober.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kRecoveryTimeout{30'000};
constexpr std::int64_t kOperationsBetweenKills = 200;  // Successful ones.

absl::Status WaitForLoad(const FaultSchedule::Parts& parts) {
  const std::int64_t goal = parts.recorder.counts().ok + kOperationsBetweenKills;
  const auto end = std::chrono::steady_clock::now() + kRecoveryTimeout;
  while (parts.recorder.counts().ok < goal) {
    if (!Pause(milliseconds(5))) return absl::CancelledError("interrupted");
    CAIRN_RETURN_IF_ERROR(parts.cluster.CheckAlive());
    if (std::chrono::steady_clock::now() > end) {
      return absl::DeadlineExceededError(fmt::format("no {} operations succeeded within {} ms",
                                                     kOperationsBetweenKills, kRecoveryTimeout.count()));
    }
  }
  return absl::OkStatus();
}

absl::Status KillOne(Cluster& cluster, std::size_t victim, milliseconds downtime) {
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

absl::Status KillAll(Cluster& cluster) {
  // Signal all before waiting for any, so that they die at the same time.
  for (std::size_t node = 0; node < cluster.size(); ++node) cluster.node(node).Signal(SIGKILL);
  for (std::size_t node = 0; node < cluster.size(); ++node) cluster.node(node).Kill();
  CAIRN_RETURN_IF_ERROR(cluster.StartAll());
  return cluster.WaitAllServing(kRecoveryTimeout);
}

}  // namespace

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
