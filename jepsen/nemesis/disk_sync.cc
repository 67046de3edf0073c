// Slow, hanging and failing fsync.
#include <fmt/format.h>

#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/victims.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

using std::chrono::milliseconds;

class SlowSync final : public Nemesis {
 public:
  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) override {
    nodes_ = PickVictims(cluster, rng);
    const milliseconds delay(rng.Between(2, 200));
    for (const std::size_t node : nodes_) cluster.node(node).gate().Delay(delay);
    return FaultAt(nodes_, fmt::format("take {} ms more for each sync", delay.count()));
  }
  absl::Status End(TortureCluster& cluster) override {
    for (const std::size_t node : nodes_) cluster.node(node).gate().Open();
    return absl::OkStatus();
  }

 private:
  std::vector<std::size_t> nodes_;
};

class StalledSync final : public Nemesis {
 public:
  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) override {
    node_ = PickVictim(cluster, rng);
    cluster.node(node_).gate().Close();
    return FaultAt({node_}, "fsync hangs");
  }
  absl::Status End(TortureCluster& cluster) override {
    cluster.node(node_).gate().Open();
    return absl::OkStatus();
  }

 private:
  std::size_t node_ = 0;
};

// After a failed sync the disk's content is unknown, so the server must exit and recover at startup.
class FailingSync final : public Nemesis {
 public:
  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) override {
    node_ = PickVictim(cluster, rng);
    cluster.node(node_).set_may_exit(true);
    cluster.node(node_).gate().Fail();
    return FaultAt({node_}, "each sync fails (EIO)");
  }
  absl::Status End(TortureCluster& cluster) override {
    ServerNode& node = cluster.node(node_);
    CAIRN_RETURN_IF_ERROR(cluster.CheckAlive());
    if (node.running()) node.Kill();
    node.gate().Open();
    node.set_may_exit(false);
    return cluster.Start(node_);
  }

 private:
  std::size_t node_ = 0;
};

}  // namespace

std::unique_ptr<Nemesis> MakeSlowSync() { return std::make_unique<SlowSync>(); }
std::unique_ptr<Nemesis> MakeStalledSync() { return std::make_unique<StalledSync>(); }
std::unique_ptr<Nemesis> MakeFailingSync() { return std::make_unique<FailingSync>(); }

}  // namespace cairn::jepsen
