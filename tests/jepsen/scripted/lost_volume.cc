#include <fmt/format.h>

#include <filesystem>
#include <system_error>

#include "jepsen/nemesis/disaster/survivors.h"
#include "jepsen/nemesis/nemesis.h"
#include "raft/base/files.h"
#include "raft/base/status.h"
#include "tests/jepsen/scripted/membership_observer.h"
#include "tests/jepsen/scripted/scripted_faults.h"

namespace cairn::jepsen {
namespace {

// One member's volume is wiped, damaged beyond repair, or replaced by an older copy.

using std::chrono::milliseconds;

constexpr milliseconds kUntilLeaderActs{1500};

class LostVolume final : public Nemesis {
 public:
  enum class Loss : std::uint8_t { kWipe, kIdentity, kOldCopy };

  explicit LostVolume(Loss loss) : loss_(loss) {}

  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) override {
    CAIRN_RETURN_IF_ERROR(observer_.emplace(cluster).Start());
    node_ = PickVictim(cluster, rng);
    crashes_.emplace(cluster, node_, rng.Next());
    if (loss_ == Loss::kOldCopy) {
      CAIRN_RETURN_IF_ERROR(StartOnOldCopy(cluster, rng));
      return FaultAt({node_}, "runs on an older copy of its volume");
    }
    ServerNode& node = cluster.node(node_);
    node.Kill();
    observer_->Retire(node_);
    CAIRN_RETURN_IF_ERROR(loss_ == Loss::kWipe ? node.Wipe() : DamageIdentity(node, rng));
    CAIRN_RETURN_IF_ERROR(StartAsLaggingLearner(cluster, rng));
    // Otherwise the remaining steps overlap with other faults.
    if (rng.Chance(2, 3)) CAIRN_RETURN_IF_ERROR(observer_->AwaitConvergence(&*crashes_));
    return FaultAt({node_}, loss_ == Loss::kWipe ? "lost its volume" : "has a damaged identity");
  }

  absl::Status End(TortureCluster& cluster) override {
    CAIRN_RETURN_IF_ERROR(observer_->AwaitConvergence(&*crashes_));
    std::error_code error;
    if (loss_ == Loss::kWipe || observer_->KeepsId(node_) ||
        std::filesystem::exists(cluster.node(node_).data() + "/former-member/store", error))
      return absl::OkStatus();
    return absl::DataLossError(fmt::format("n{} has not kept the former member's files", node_ + 1));
  }

  std::string outcome() const override {
    return observer_->KeepsId(node_) ? "old copy caught up" : crashes_->description();
  }

 private:
  static absl::Status DamageIdentity(const ServerNode& node, Rng& rng) {
    files::RemoveTree(node.data() + "/former-member");  // End() must not find that of an earlier fault.
    CAIRN_ASSIGN_OR_RETURN(std::string identity, files::ReadAll(node.data() + "/identity"));
    identity[rng.Below(identity.size())] ^= 1;
    return files::Replace(node.data(), "identity", identity);
  }

  // Holds the member between its admission and its first entry, as it sets its files aside or creates new
  // ones.
  absl::Status StartAsLaggingLearner(TortureCluster& cluster, Rng& rng) {
    SyncGate& gate = cluster.node(node_).gate();
    const auto holds = [&gate] { return gate.holds(); };
    const bool sets_aside = loss_ == Loss::kIdentity;
    gate.HoldAt(sets_aside ? "/former-member.new" : "/identity.new");
    CAIRN_RETURN_IF_ERROR(cluster.Start(node_));
    CAIRN_RETURN_IF_ERROR(
        observer_->Await(fmt::format("the admission of n{}", node_ + 1), holds, &*crashes_));
    CAIRN_RETURN_IF_ERROR(observer_->ObserveFor(kUntilLeaderActs));
    CAIRN_RETURN_IF_ERROR(observer_->AwaitSample());
    if (observer_->HasNewVoter(node_))
      return absl::InternalError(fmt::format("n{} became a voter before it had a log", node_ + 1));
    // Each sync is a different crash point.
    for (std::uint64_t syncs = rng.Below(10); syncs > 0; --syncs) {
      gate.HoldAt("/");
      PollUntil(milliseconds(200), holds);
    }
    CAIRN_RETURN_IF_ERROR(crashes_->MaybeCrashAt(sets_aside ? "set-aside" : "create"));
    gate.Release();
    return absl::OkStatus();
  }

  // The node may keep its ID under a leader that never saw the acknowledgements that it forgets.
  absl::Status StartOnOldCopy(TortureCluster& cluster, Rng& rng) {
    ServerNode& node = cluster.node(node_);
    files::RemoveTree(node.data() + "/former-member");
    CAIRN_RETURN_IF_ERROR(SaveVolume(cluster, node_));
    CAIRN_RETURN_IF_ERROR(cluster.RunFor(milliseconds(rng.Below(3000))));
    node.Kill();
    observer_->Release(node_);
    // Forgetting is safe only once the others depend on none of them.
    CAIRN_RETURN_IF_ERROR(AwaitWritesWithout(cluster, node_));
    CAIRN_RETURN_IF_ERROR(PutVolumeBack(node));
    CAIRN_RETURN_IF_ERROR(cluster.Start(node_));
    CAIRN_RETURN_IF_ERROR(observer_->ObserveFor(kUntilLeaderActs, &*crashes_));
    return observer_->AwaitConvergence(&*crashes_);
  }

  const Loss loss_;
  std::size_t node_ = 0;
  std::optional<MembershipObserver> observer_;
  std::optional<StepCrashes> crashes_;
};

}  // namespace

std::unique_ptr<Nemesis> MakeManagedWipe() { return std::make_unique<LostVolume>(LostVolume::Loss::kWipe); }
std::unique_ptr<Nemesis> MakeManagedIdentity() {
  return std::make_unique<LostVolume>(LostVolume::Loss::kIdentity);
}
std::unique_ptr<Nemesis> MakeManagedOldCopy() {
  return std::make_unique<LostVolume>(LostVolume::Loss::kOldCopy);
}

namespace {

// All members but one restart on empty volumes. They must wait, while the survivor is down and after its
// return, and join by themselves once it is started with --force-new-cluster.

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
    CAIRN_RETURN_IF_ERROR(SetFirstRevision(StartAsNewCluster(cluster, survivor_)));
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
