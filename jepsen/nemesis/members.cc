// Membership changes: a member is removed, and rejoins with an empty data directory.
#include <fmt/format.h>

#include <functional>
#include <stop_token>
#include <utility>

#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/nemesis.h"
#include "raft/base/status.h"
#include "raft/thread/thread.h"

namespace cairn::jepsen {
namespace {

constexpr std::chrono::milliseconds kChangeTimeout{20'000};

// Tries `change` after a random delay, so that it overlaps with later faults.
Thread TryLater(Rng& rng, std::function<absl::Status()> change) {
  const std::chrono::milliseconds delay(rng.Chance(1, 2) ? 0 : rng.Below(5000));
  return Thread("torture-members", [delay, change = std::move(change)](const std::stop_token& stop) {
    PollUntil(delay, [&] { return stop.stop_requested(); });
    while (!stop.stop_requested() && !change().ok()) {
      if (!Pause(std::chrono::milliseconds(100))) return;
    }
  });
}

// Kills a member, wipes its data and replaces it.
class LostDisk final : public Nemesis {
 public:
  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) override {
    node_ = PickVictim(cluster, rng);
    cluster.node(node_).Kill();
    CAIRN_RETURN_IF_ERROR(cluster.RemoveMember(node_));
    CAIRN_ASSIGN_OR_RETURN(learner_, cluster.AddLearner(node_));
    cluster.node(node_).set_may_exit(true);  // It gives up joining if it cannot reach the cluster.
    promotion_ = TryLater(
        rng, [&cluster, this] { return cluster.client().cluster().MemberPromote(learner_).status(); });
    return FaultAt({node_}, "lost its disk, and joins as a new member");
  }
  absl::Status End(TortureCluster& cluster) override {
    promotion_ = {};
    CAIRN_RETURN_IF_ERROR(cluster.CheckAlive());
    cluster.node(node_).set_may_exit(false);
    CAIRN_RETURN_IF_ERROR(cluster.Start(node_));
    return cluster.Promote(learner_);
  }

 private:
  std::size_t node_ = 0;
  std::uint64_t learner_ = 0;
  Thread promotion_;
};

// Removes a running member. It exits when it learns of the removal, or End() stops it.
class Churn final : public Nemesis {
 public:
  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) override {
    node_ = PickVictim(cluster, rng);
    cluster.node(node_).set_may_exit(true);
    removal_ = TryLater(rng, [&cluster, this] {
      const absl::StatusOr<std::uint64_t> id = cluster.MemberId(node_);
      return id.ok() ? cluster.client().cluster().MemberRemove(*id).status() : id.status();
    });
    return FaultAt({node_}, "removed from the cluster");
  }
  absl::Status End(TortureCluster& cluster) override {
    removal_ = {};
    CAIRN_RETURN_IF_ERROR(cluster.RemoveMember(node_));
    ServerNode& node = cluster.node(node_);
    CAIRN_RETURN_IF_ERROR(cluster.CheckAlive());
    if (node.running()) node.Stop(kChangeTimeout);
    node.set_may_exit(false);
    return cluster.AddMember(node_);
  }

 private:
  std::size_t node_ = 0;
  Thread removal_;
};

}  // namespace

std::unique_ptr<Nemesis> MakeLostDisk() { return std::make_unique<LostDisk>(); }
std::unique_ptr<Nemesis> MakeChurn() { return std::make_unique<Churn>(); }

}  // namespace cairn::jepsen
