// Volumes return as older copies of themselves.
#include <fmt/format.h>

#include <algorithm>

#include "jepsen/nemesis/disaster/survivors.h"
#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/nemesis.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

// The member must catch up, or a log must ask to replace it.
class OldVolume final : public Nemesis {
 public:
  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) override {
    node_ = PickVictim(cluster, rng);
    ServerNode& node = cluster.node(node_);
    CAIRN_RETURN_IF_ERROR(SaveVolume(cluster, node_));
    CAIRN_RETURN_IF_ERROR(cluster.RunFor(std::chrono::milliseconds(rng.Below(3000))));
    // Only a leader that saw the member's acknowledgements can miss them, so sometimes none is left.
    if (rng.Chance(1, 3)) cluster.KillAll();
    node.Kill();
    CAIRN_RETURN_IF_ERROR(AwaitOthers(cluster));
    CAIRN_RETURN_IF_ERROR(PutVolumeBack(node));
    logs_ = cluster.FollowLogs();
    CAIRN_RETURN_IF_ERROR(cluster.Start(node_));
    return FaultAt({node_}, "runs on an older copy of its volume");
  }

  absl::Status End(TortureCluster& cluster) override {
    const absl::Status reacted = cluster.Retry([&] {
      const absl::Status serves =
          cluster.client().maintenance().Health(node_, {.timeout = std::chrono::seconds(1)});
      for (ServerLog& log : logs_)
        replace_ = replace_ || std::ranges::any_of(log.NewLines(), AsksForReplacement);
      return replace_ ? absl::OkStatus() : serves;
    });
    if (!replace_) return Annotate(reacted, fmt::format("n{} neither caught up nor was reported", node_ + 1));
    cluster.node(node_).Kill();
    return cluster.ReplaceMember(node_);
  }

  std::string outcome() const override {
    return replace_ ? "old copy reported and replaced" : "old copy caught up";
  }

 private:
  // The member forgets its acknowledgements and votes. That is safe only once the others depend on none.
  absl::Status AwaitOthers(TortureCluster& cluster) const {
    for (std::size_t other = 0; other < cluster.size(); ++other) {
      if (other != node_) CAIRN_RETURN_IF_ERROR(cluster.Start(other));
    }
    return AwaitWritesWithout(cluster, node_);
  }

  std::size_t node_ = 0;
  std::vector<ServerLog> logs_;
  bool replace_ = false;
};

}  // namespace

std::unique_ptr<Nemesis> MakeOldVolume() { return std::make_unique<OldVolume>(); }

// A majority returns on old copies while the rest is reachable. Nothing that the rest had applied may be
// lost.
absl::StatusOr<FaultRecord> InjectOldMajority(TortureCluster& cluster, Rng& rng) {
  const Casualties casualties = DrawCasualties(cluster, rng);
  for (const std::size_t node : casualties.lost) CAIRN_RETURN_IF_ERROR(SaveVolume(cluster, node));
  CAIRN_RETURN_IF_ERROR(cluster.RunFor(std::chrono::milliseconds(rng.Below(3000))));
  CAIRN_RETURN_IF_ERROR(HideAll(cluster));
  CAIRN_RETURN_IF_ERROR(CrashAll(cluster, rng));
  CAIRN_RETURN_IF_ERROR(StopAndUnhideAll(cluster));
  for (const std::size_t node : casualties.lost) CAIRN_RETURN_IF_ERROR(PutVolumeBack(cluster.node(node)));
  for (const std::size_t node : casualties.survivors) {
    CAIRN_RETURN_IF_ERROR(cluster.Start(node));
    CAIRN_RETURN_IF_ERROR(cluster.Retry([&] { return cluster.StatusOf(node).status(); }));
  }
  CAIRN_RETURN_IF_ERROR(cluster.StartAll());
  return FaultAt(casualties.lost, "run on older copies of their volumes",
                 [&cluster] { return cluster.WaitAllServing(kDisasterTimeout); });
}

}  // namespace cairn::jepsen
