// Fills the disks of one or more members. A member may exit, but must recover once space is free.
#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/victims.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

class FullDisk final : public Nemesis {
 public:
  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) override {
    nodes_ = PickVictims(cluster, rng);
    const std::uint64_t left = rng.Chance(1, 2) ? 0 : rng.Below(16 << 20);
    for (const std::size_t node : nodes_) {
      cluster.node(node).set_may_exit(true);
      CAIRN_RETURN_IF_ERROR(cluster.node(node).disk()->Fill(left));
    }
    return FaultAt(nodes_, "have a full disk");
  }

  absl::Status End(TortureCluster& cluster) override {
    for (const std::size_t node : nodes_) cluster.node(node).disk()->Free();
    CAIRN_RETURN_IF_ERROR(cluster.CheckAlive());
    for (const std::size_t node : nodes_) {
      cluster.node(node).set_may_exit(false);
      if (!cluster.node(node).running()) CAIRN_RETURN_IF_ERROR(cluster.Start(node));
    }
    return absl::OkStatus();
  }

 private:
  std::vector<std::size_t> nodes_;
};

}  // namespace

std::unique_ptr<Nemesis> MakeFullDisk() { return std::make_unique<FullDisk>(); }

}  // namespace cairn::jepsen
