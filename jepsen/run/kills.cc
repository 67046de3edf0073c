#include "jepsen/run/kills.h"

#include <fmt/format.h>

#include "jepsen/cluster/prober.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

using std::chrono::milliseconds;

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
