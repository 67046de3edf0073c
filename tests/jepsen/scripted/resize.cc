// The cluster shrinks and grows again, so that the removed members return with their volumes.
#include <fmt/format.h>

#include "jepsen/nemesis/nemesis.h"
#include "raft/base/status.h"
#include "tests/jepsen/scripted/membership_observer.h"
#include "tests/jepsen/scripted/scripted_faults.h"

namespace cairn::jepsen {
namespace {

// For the leader to notice a silent member, or for a removed one to ask for admission.
constexpr std::chrono::milliseconds kUntilNoticed{3000};

class ShrinkAndGrow final : public Nemesis {
 public:
  // When the first member, which stays, is down.
  enum class Outage : std::uint8_t { kNever, kBeforeShrinking, kAfterShrinking };

  explicit ShrinkAndGrow(Outage outage) : outage_(outage) {}

  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) override {
    CAIRN_RETURN_IF_ERROR(observer_.emplace(cluster).Start());
    const std::size_t last = cluster.size() - 1;
    crashes_.emplace(cluster, last, rng.Next());
    // Of at most two voters, the first is part of every majority.
    const std::size_t size = rng.Between(1, outage_ == Outage::kNever ? last : 2);
    for (std::size_t node = size; node <= last; ++node) surplus_.push_back(node);
    if (outage_ == Outage::kBeforeShrinking) {
      CAIRN_RETURN_IF_ERROR(CheckShrinkingWaits(cluster, size));
    } else if (rng.Chance(1, 2)) {
      cluster.node(last).Kill();  // It returns without knowing of its removal.
    }
    for (const std::size_t node : surplus_) observer_->Release(node);
    CAIRN_RETURN_IF_ERROR(cluster.Start(0));
    if (outage_ != Outage::kBeforeShrinking) CAIRN_RETURN_IF_ERROR(observer_->Resize(size));
    CAIRN_RETURN_IF_ERROR(observer_->AwaitConvergence(&*crashes_));
    if (outage_ == Outage::kAfterShrinking) CAIRN_RETURN_IF_ERROR(RestartSurplusAlone(cluster, rng));
    CAIRN_RETURN_IF_ERROR(cluster.StartAll());
    CAIRN_RETURN_IF_ERROR(observer_->ObserveFor(kUntilNoticed, &*crashes_));
    CAIRN_RETURN_IF_ERROR(observer_->Resize(cluster.size()));
    // Otherwise the growth overlaps with other faults.
    if (rng.Chance(2, 3)) CAIRN_RETURN_IF_ERROR(observer_->AwaitConvergence(&*crashes_));
    return FaultAt(surplus_, "removed by a resize");
  }

  absl::Status End(TortureCluster& /*cluster*/) override { return observer_->AwaitConvergence(&*crashes_); }
  std::string outcome() const override { return crashes_->description(); }

 private:
  // No node is released yet, so a removal breaks a rule, if it does not cost the quorum.
  absl::Status CheckShrinkingWaits(TortureCluster& cluster, std::size_t size) {
    cluster.node(0).Kill();
    CAIRN_RETURN_IF_ERROR(observer_->ObserveFor(kUntilNoticed));
    CAIRN_RETURN_IF_ERROR(observer_->Resize(size));
    CAIRN_RETURN_IF_ERROR(observer_->ObserveFor(kUntilNoticed));
    return Annotate(observer_->AwaitSample(), "resized while n1 is down");
  }

  absl::Status RestartSurplusAlone(TortureCluster& cluster, Rng& rng) {
    cluster.node(0).Kill();
    cluster.Kill(surplus_);
    for (const std::size_t node : surplus_) {
      if (rng.Chance(1, 3)) CAIRN_RETURN_IF_ERROR(cluster.node(node).Wipe());
    }
    return observer_->StartWithoutQuorum(surplus_);
  }

  const Outage outage_;
  std::vector<std::size_t> surplus_;
  std::optional<MembershipObserver> observer_;
  std::optional<StepCrashes> crashes_;
};

}  // namespace

std::unique_ptr<Nemesis> MakeManagedResize() {
  return std::make_unique<ShrinkAndGrow>(ShrinkAndGrow::Outage::kNever);
}
std::unique_ptr<Nemesis> MakeManagedShrink() {
  return std::make_unique<ShrinkAndGrow>(ShrinkAndGrow::Outage::kBeforeShrinking);
}
std::unique_ptr<Nemesis> MakeManagedReturn() {
  return std::make_unique<ShrinkAndGrow>(ShrinkAndGrow::Outage::kAfterShrinking);
}

}  // namespace cairn::jepsen
