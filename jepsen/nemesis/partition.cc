// Network partitions of several shapes. A cut link stops traffic silently.
#include <fmt/format.h>

#include <algorithm>
#include <numeric>

#include "jepsen/cluster/cluster.h"
#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/victims.h"

namespace cairn::jepsen {
namespace {

std::vector<std::size_t> Shuffled(std::size_t count, Rng& rng) {
  std::vector<std::size_t> nodes(count);
  std::iota(nodes.begin(), nodes.end(), std::size_t{0});
  for (std::size_t i = count; i > 1; --i) std::swap(nodes[i - 1], nodes[rng.Below(i)]);
  return nodes;
}

FaultRecord MultiNodeFault(std::string detail) { return {.node = std::nullopt, .detail = std::move(detail)}; }

// A majority and a minority.
FaultRecord Halves(TortureCluster& cluster, Rng& rng) {
  const std::vector<std::size_t> nodes = Shuffled(cluster.size(), rng);
  const auto middle = nodes.begin() + static_cast<std::ptrdiff_t>(nodes.size() / 2);
  const std::vector<std::size_t> few(nodes.begin(), middle);
  const std::vector<std::size_t> many(middle, nodes.end());
  for (const std::size_t a : few) {
    for (const std::size_t b : many) CutBothWays(cluster, a, b);
  }
  return MultiNodeFault(fmt::format("{} | {}", NamesOf(few), NamesOf(many)));
}

FaultRecord LeaderAlone(TortureCluster& cluster, Rng& rng) {
  const auto leader = cluster.FindLeader(std::chrono::milliseconds(2000));
  const std::size_t alone = leader.ok() ? *leader : rng.Below(cluster.size());
  Isolate(cluster, alone);
  return {.node = alone,
          .detail = fmt::format("n{}, {}, alone", alone + 1, leader.ok() ? "the leader" : "no leader")};
}

// One member can send but not receive, or the reverse.
FaultRecord OneWay(TortureCluster& cluster, Rng& rng) {
  const std::size_t node = PickVictim(cluster, rng);
  const bool inbound = rng.Chance(1, 2);
  for (std::size_t other = 0; other < cluster.size(); ++other) {
    if (other == node) continue;
    if (inbound) {
      Cut(cluster, other, node);
    } else {
      Cut(cluster, node, other);
    }
  }
  return {.node = node,
          .detail = fmt::format("n{} {}", node + 1, inbound ? "cannot receive" : "cannot send")};
}

// Two separated halves, and one member that reaches both.
FaultRecord Bridge(TortureCluster& cluster, Rng& rng) {
  const std::vector<std::size_t> nodes = Shuffled(cluster.size(), rng);
  const std::size_t middle = nodes.size() / 2;  // The bridge.
  for (std::size_t a = 0; a < middle; ++a) {
    for (std::size_t b = middle + 1; b < nodes.size(); ++b) CutBothWays(cluster, nodes[a], nodes[b]);
  }
  return MultiNodeFault(fmt::format("n{} bridges the two sides", nodes[middle] + 1));
}

// Each of five members reaches only its two neighbours in a ring, and so a different majority.
FaultRecord Ring(TortureCluster& cluster, Rng& rng) {
  const std::vector<std::size_t> nodes = Shuffled(cluster.size(), rng);
  const std::size_t size = nodes.size();
  for (std::size_t a = 0; a < size; ++a) {
    for (std::size_t b = a + 1; b < size; ++b) {
      const bool neighbours = b - a == 1 || b - a == size - 1;
      if (!neighbours) CutBothWays(cluster, nodes[a], nodes[b]);
    }
  }
  return MultiNodeFault(fmt::format("a ring of {}", NamesOf(nodes)));
}

template <FaultRecord (*shape)(TortureCluster&, Rng&)>
class Partition final : public Nemesis {
 public:
  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) override {
    return shape(cluster, rng);
  }
  absl::Status End(TortureCluster& cluster) override {
    cluster.network().Heal();
    return absl::OkStatus();
  }
};

}  // namespace

std::unique_ptr<Nemesis> MakePartitionHalves() { return std::make_unique<Partition<Halves>>(); }
std::unique_ptr<Nemesis> MakePartitionLeader() { return std::make_unique<Partition<LeaderAlone>>(); }
std::unique_ptr<Nemesis> MakePartitionOneWay() { return std::make_unique<Partition<OneWay>>(); }
std::unique_ptr<Nemesis> MakePartitionBridge() { return std::make_unique<Partition<Bridge>>(); }
std::unique_ptr<Nemesis> MakePartitionRing() { return std::make_unique<Partition<Ring>>(); }

}  // namespace cairn::jepsen
