// Crashes members with SIGKILL.
#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/victims.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

class Kill final : public Nemesis {
 public:
  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) override {
    killed_ = PickVictims(cluster, rng);
    cluster.Kill(killed_);
    return FaultAt(killed_, "killed");
  }

  absl::Status End(TortureCluster& cluster) override {
    for (const std::size_t node : killed_) CAIRN_RETURN_IF_ERROR(cluster.Start(node));
    return absl::OkStatus();
  }

 private:
  std::vector<std::size_t> killed_;
};

}  // namespace

std::unique_ptr<Nemesis> MakeKill() { return std::make_unique<Kill>(); }

}  // namespace cairn::jepsen
