// A member leaves, and comes back as a new one with nothing: after its disk was lost, or as an operator does
// it.
#include <fmt/format.h>

#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/victims.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

constexpr std::chrono::milliseconds kChangePatience{20'000};

// The disk is wiped under a running process, which is then gone: the member can only be replaced.
class LostDisk final : public Nemesis {
 public:
  absl::StatusOr<Strike> Begin(Cluster& cluster, Rng& rng) override {
    node_ = PickVictim(cluster, rng);
    cluster.node(node_).Kill();
    return StrikeAt({node_}, "lost its disk");
  }
  absl::Status End(Cluster& cluster) override {
    CAIRN_RETURN_IF_ERROR(cluster.RemoveMember(node_));
    return cluster.AddMember(node_);
  }

 private:
  std::size_t node_ = 0;
};

// While the member runs, and serves. It ends by itself when it hears of it, or is ended.
class Churn final : public Nemesis {
 public:
  absl::StatusOr<Strike> Begin(Cluster& cluster, Rng& rng) override {
    node_ = PickVictim(cluster, rng);
    cluster.node(node_).set_may_end(true);
    CAIRN_RETURN_IF_ERROR(cluster.RemoveMember(node_));
    return StrikeAt({node_}, "removed from the cluster");
  }
  absl::Status End(Cluster& cluster) override {
    Node& node = cluster.node(node_);
    CAIRN_RETURN_IF_ERROR(cluster.CheckAlive());
    if (node.running()) node.Stop(kChangePatience);
    node.set_may_end(false);
    return cluster.AddMember(node_);
  }

 private:
  std::size_t node_ = 0;
};

}  // namespace

std::unique_ptr<Nemesis> MakeLostDisk() { return std::make_unique<LostDisk>(); }
std::unique_ptr<Nemesis> MakeChurn() { return std::make_unique<Churn>(); }

}  // namespace cairn::jepsen
