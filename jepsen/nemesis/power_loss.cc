// Power loss: the process dies, and any part of its unsynced writes is lost, which can tear records.
#include "jepsen/nemesis/power_loss.h"

#include <fmt/format.h>

#include <csignal>

#include "jepsen/cluster/damage.h"
#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/nemesis.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

constexpr std::chrono::milliseconds kDrainTime{20};  // Lets system calls in flight finish.

}  // namespace

absl::StatusOr<FaultRecord> CutPower(TortureCluster& cluster, const std::vector<std::size_t>& nodes,
                                     Rng& rng) {
  for (const std::size_t node : nodes) {
    cluster.node(node).gate().Close();
    cluster.node(node).Signal(SIGSTOP);
  }
  Pause(kDrainTime);
  std::vector<std::unique_ptr<UnsyncedWrites>> writes;
  for (const std::size_t node : nodes) {
    const ServerNode& victim = cluster.node(node);
    // The copy goes outside the member's disk, which may be small.
    CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<UnsyncedWrites> since,
                           UnsyncedWrites::Since(victim.data(), victim.config().directory + ".synced"));
    writes.push_back(std::move(since));
  }
  for (const std::size_t node : nodes) cluster.node(node).Signal(SIGCONT);
  Pause(std::chrono::milliseconds(rng.Below(200)));  // Accumulates unsynced writes.
  std::size_t lost = 0;
  for (const std::size_t node : nodes) cluster.node(node).Kill();
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    cluster.node(nodes[i]).gate().Open();
    CAIRN_ASSIGN_OR_RETURN(const std::size_t here, writes[i]->DropSectors(rng));
    lost += here;
  }
  return FaultAt(nodes, fmt::format("without power; {} unsynced sectors lost", lost),
                 ThenStart(cluster, nodes));
}

absl::StatusOr<FaultRecord> InjectPowerLoss(TortureCluster& cluster, Rng& rng) {
  return CutPower(cluster, PickVictims(cluster, rng), rng);
}

}  // namespace cairn::jepsen
