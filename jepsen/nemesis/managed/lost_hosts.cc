// All members but one restart on empty volumes. They must wait, while the survivor is down and after its
// return, and join by themselves once it is started with --force-new-cluster.
#include "jepsen/nemesis/disaster/survivors.h"
#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/managed/membership_observer.h"
#include "jepsen/nemesis/victims.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

class LostHosts final : public Nemesis {
 public:
  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) override {
    CAIRN_RETURN_IF_ERROR(observer_.emplace(cluster).Start());
    survivor_ = rng.Below(cluster.size());
    const std::size_t joiner = PickOther(cluster, survivor_, rng);
    crashes_.emplace(cluster, joiner, rng.Next());
    CAIRN_RETURN_IF_ERROR(HideAll(cluster));  // So the survivor has all that a client has seen.
    CAIRN_RETURN_IF_ERROR(CrashAll(cluster, rng));
    CAIRN_RETURN_IF_ERROR(StopAndUnhideAll(cluster));
    std::vector<std::size_t> lost;
    for (std::size_t node = 0; node < cluster.size(); ++node) {
      if (node == survivor_) continue;
      lost.push_back(node);
      observer_->Retire(node);
      CAIRN_RETURN_IF_ERROR(cluster.node(node).Wipe());
    }
    CAIRN_RETURN_IF_ERROR(observer_->StartWithoutQuorum(lost));
    CAIRN_RETURN_IF_ERROR(observer_->StartWithoutQuorum({survivor_}));
    return FaultAt(lost, "lost their volumes, and waited");
  }

  absl::Status End(TortureCluster& cluster) override {
    cluster.node(survivor_).Kill();
    observer_->KeepOnly(survivor_);
    CAIRN_RETURN_IF_ERROR(StartAsNewCluster(cluster, survivor_));
    return observer_->AwaitConvergence(&*crashes_);
  }

  std::string outcome() const override { return crashes_->description(); }

 private:
  std::size_t survivor_ = 0;
  std::optional<MembershipObserver> observer_;
  std::optional<StepCrashes> crashes_;
};

}  // namespace

std::unique_ptr<Nemesis> MakeManagedQuorum() { return std::make_unique<LostHosts>(); }

}  // namespace cairn::jepsen
