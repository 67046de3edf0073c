#include "jepsen/nemesis/victims.h"

#include <fmt/format.h>

#include <algorithm>

namespace cairn::jepsen {

std::size_t PickVictim(TortureCluster& cluster, Rng& rng) {
  if (rng.Chance(1, 2)) {
    // Without a leader, fall back to a random member.
    if (const auto leader = cluster.FindLeader(std::chrono::milliseconds(500)); leader.ok()) return *leader;
  }
  return rng.Below(cluster.size());
}

std::vector<std::size_t> PickVictims(TortureCluster& cluster, Rng& rng) {
  std::vector<std::size_t> victims = {PickVictim(cluster, rng)};
  const std::uint64_t dice = rng.Below(10);
  for (std::size_t node = 0; node < cluster.size() && dice < 4; ++node) {
    const bool all = dice < 2;
    if (node != victims.front() && (all || rng.Chance(1, 2))) victims.push_back(node);
  }
  std::erase_if(victims, [&](std::size_t node) { return !cluster.node(node).running(); });
  std::ranges::sort(victims);
  return victims;
}

std::size_t PickOther(const TortureCluster& cluster, std::size_t node, Rng& rng) {
  return (node + rng.Between(1, cluster.size() - 1)) % cluster.size();
}

std::string NamesOf(const std::vector<std::size_t>& nodes) {
  std::string names;
  for (const std::size_t node : nodes) names += fmt::format("{}n{}", names.empty() ? "" : ", ", node + 1);
  return names;
}

FaultRecord FaultAt(const std::vector<std::size_t>& nodes, std::string_view action) {
  FaultRecord record{.node = std::nullopt,
                     .detail = fmt::format("{}{}{}", NamesOf(nodes), nodes.empty() ? "" : " ", action)};
  if (nodes.size() == 1) record.node = nodes.front();
  return record;
}

}  // namespace cairn::jepsen
