// Bits change in the log or in a table of a stopped node. It may find out when it starts, when it reads them,
// or never; it must not answer wrongly. Afterwards a new member takes its place.
#include <fmt/format.h>

#include "jepsen/cluster/damage.h"
#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/victims.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

class BitFlips final : public Nemesis {
 public:
  absl::StatusOr<Strike> Begin(Cluster& cluster, Rng& rng) override {
    node_ = PickVictim(cluster, rng);
    Node& node = cluster.node(node_);
    node.Kill();
    const absl::StatusOr<std::string> where = FlipBits(node.data(), rng);
    if (!where.ok()) return where.status();
    node.set_may_end(true);
    CAIRN_RETURN_IF_ERROR(cluster.Start(node_));
    return StrikeAt({node_}, fmt::format("has flipped bits in {}", *where));
  }

  absl::Status End(Cluster& cluster) override {
    Node& node = cluster.node(node_);
    CAIRN_RETURN_IF_ERROR(cluster.CheckAlive());
    if (node.running()) node.Kill();
    node.set_may_end(false);
    CAIRN_RETURN_IF_ERROR(cluster.RemoveMember(node_));
    return cluster.AddMember(node_);
  }

 private:
  std::size_t node_ = 0;
};

}  // namespace

std::unique_ptr<Nemesis> MakeBitFlips() { return std::make_unique<BitFlips>(); }

}  // namespace cairn::jepsen
