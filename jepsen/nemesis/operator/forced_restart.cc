// All members but one lose their volumes. The survivor recovers with --force-new-cluster, and still has that
// flag when it restarts: while the others join, and after that.
#include <absl/cleanup/cleanup.h>

#include "jepsen/nemesis/disaster/survivors.h"
#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/operator/operator_fault.h"
#include "jepsen/nemesis/victims.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

class ForcedRestart final : public OperatorFault {
  absl::StatusOr<FaultRecord> Inject(TortureCluster& cluster, Rng& rng) override {
    const std::size_t survivor = rng.Below(cluster.size());
    CAIRN_RETURN_IF_ERROR(HideAll(cluster));  // So the survivor has all that a client has seen.
    CAIRN_RETURN_IF_ERROR(CrashAll(cluster, rng));
    CAIRN_RETURN_IF_ERROR(StopAndUnhideAll(cluster));
    for (std::size_t node = 0; node < cluster.size(); ++node) {
      if (node != survivor) CAIRN_RETURN_IF_ERROR(LoseVolume(node));
    }
    observer().KeepOnly(survivor);
    CAIRN_RETURN_IF_ERROR(StartAsNewCluster(cluster, survivor));
    CAIRN_RETURN_IF_ERROR(AdoptClusterId(survivor));

    std::vector<std::string>& flags = cluster.node(survivor).program().flags;
    flags.emplace_back("--force-new-cluster");
    const absl::Cleanup remove_flag = [&flags] { flags.pop_back(); };
    for (std::size_t node = 0; node < cluster.size(); ++node) {
      if (node == survivor) continue;
      CAIRN_RETURN_IF_ERROR(cluster.options().self_managed ? cluster.Start(node) : cluster.AddMember(node));
    }
    CAIRN_RETURN_IF_ERROR(observer().AwaitConvergence(CrashAtSteps(PickOther(cluster, survivor, rng), rng)));
    ExpectServiceWithout({survivor});
    cluster.node(survivor).Kill();
    CAIRN_RETURN_IF_ERROR(cluster.Start(survivor));
    return FaultAt({survivor}, "forced a new cluster, and restarted with that flag");
  }
};

}  // namespace

std::unique_ptr<Nemesis> MakeOperatorForce() { return std::make_unique<ForcedRestart>(); }

}  // namespace cairn::jepsen
