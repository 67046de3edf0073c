#include <fmt/format.h>

#include <algorithm>
#include <numeric>

#include "jepsen/cluster/cluster.h"
#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/nemesis.h"

namespace cairn::jepsen {
namespace {

using std::chrono::milliseconds;

FaultRecord LinkFault(TortureCluster& cluster, std::optional<std::size_t> node, std::string detail) {
  return {.node = node, .detail = std::move(detail), .heal = ThenHealLinks(cluster)};
}

// Applies `rules` to all links, or to those of one member.
FaultRecord Degrade(TortureCluster& cluster, Rng& rng, const LinkRules& rules, std::string_view how) {
  const std::optional<std::size_t> only =
      rng.Chance(1, 2) ? std::optional(PickVictim(cluster, rng)) : std::nullopt;
  for (std::size_t from = 0; from < cluster.size(); ++from) {
    for (std::size_t to = 0; to < cluster.size(); ++to) {
      if (!only || from == *only || to == *only) cluster.network().SetLink(from, to, rules);
    }
  }
  return LinkFault(cluster, only,
                   fmt::format("{}: {}", only ? fmt::format("n{}", *only + 1) : "all links", how));
}

std::vector<std::size_t> Shuffled(std::size_t count, Rng& rng) {
  std::vector<std::size_t> nodes(count);
  std::iota(nodes.begin(), nodes.end(), std::size_t{0});
  for (std::size_t i = count; i > 1; --i) std::swap(nodes[i - 1], nodes[rng.Below(i)]);
  return nodes;
}

}  // namespace

// Slow, lossy, rate-limited and reset links.

absl::StatusOr<FaultRecord> InjectSlowLinks(TortureCluster& cluster, Rng& rng) {
  const auto delay = static_cast<std::int64_t>(rng.Between(5, 150));
  return Degrade(cluster, rng, {.delay = milliseconds(delay), .jitter = milliseconds(delay)},
                 fmt::format("{} to {} ms each way", delay, 2 * delay));
}

absl::StatusOr<FaultRecord> InjectLossyLinks(TortureCluster& cluster, Rng& rng) {
  const std::uint64_t lost = rng.Between(5, 100);
  return Degrade(cluster, rng, {.delay = milliseconds(1), .loss = static_cast<double>(lost) / 1000},
                 fmt::format("{} of 1000 packets lost", lost));
}

absl::StatusOr<FaultRecord> InjectNarrowLinks(TortureCluster& cluster, Rng& rng) {
  const auto kilobytes = static_cast<std::int64_t>(rng.Between(20, 500));
  return Degrade(cluster, rng, {.bytes_per_second = kilobytes * 1000, .queue = milliseconds(500)},
                 fmt::format("{} kB/s", kilobytes));
}

absl::StatusOr<FaultRecord> InjectThinLinks(TortureCluster& cluster, Rng& rng) {
  const auto megabits = static_cast<std::int64_t>(rng.Between(5, 20));
  const milliseconds delay(rng.Between(10, 40));
  FaultRecord record =
      Degrade(cluster, rng, {.delay = delay, .loss = 0.001, .bytes_per_second = megabits * 125'000},
              fmt::format("{} Mbit/s, {} ms each way", megabits, delay.count()));
  record.detail += "; " + WriteBurst(cluster, 1 << 20, rng);
  return record;
}

// The delay keeps messages in flight, so that a request can arrive while its response is lost.
absl::StatusOr<FaultRecord> InjectResetLinks(TortureCluster& cluster, Rng& rng) {
  const std::size_t node = PickVictim(cluster, rng);
  const std::uint64_t times = rng.Between(1, 5);
  for (std::uint64_t i = 0; i < times; ++i) {
    SetLinksOf(cluster, node, {.delay = milliseconds(rng.Between(5, 30))});
    Pause(milliseconds(rng.Between(200, 600)));
    SetLinksOf(cluster, node, {.reset = true});
    Pause(milliseconds(20));
  }
  if (rng.Chance(1, 2))
    return FaultAt({node}, fmt::format("has {} resets, then no connections", times), ThenHealLinks(cluster));
  SetLinksOf(cluster, node, {});
  return FaultAt({node}, fmt::format("has {} resets", times), ThenHealLinks(cluster));
}

// Network partitions of several shapes. A cut link stops traffic silently.

// A majority and a minority.
absl::StatusOr<FaultRecord> InjectPartitionHalves(TortureCluster& cluster, Rng& rng) {
  const std::vector<std::size_t> nodes = Shuffled(cluster.size(), rng);
  const auto middle = nodes.begin() + static_cast<std::ptrdiff_t>(nodes.size() / 2);
  const std::vector<std::size_t> few(nodes.begin(), middle);
  const std::vector<std::size_t> many(middle, nodes.end());
  for (const std::size_t a : few) {
    for (const std::size_t b : many) CutBothWays(cluster, a, b);
  }
  return LinkFault(cluster, std::nullopt, fmt::format("{} | {}", NamesOf(few), NamesOf(many)));
}

absl::StatusOr<FaultRecord> InjectPartitionLeader(TortureCluster& cluster, Rng& rng) {
  const auto leader = cluster.FindLeader(std::chrono::milliseconds(2000));
  const std::size_t alone = leader.ok() ? *leader : rng.Below(cluster.size());
  Isolate(cluster, alone);
  return LinkFault(cluster, alone,
                   fmt::format("n{}, {}, alone", alone + 1, leader.ok() ? "the leader" : "no leader"));
}

// One member can send but not receive, or the reverse.
absl::StatusOr<FaultRecord> InjectPartitionOneWay(TortureCluster& cluster, Rng& rng) {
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
  return LinkFault(cluster, node,
                   fmt::format("n{} {}", node + 1, inbound ? "cannot receive" : "cannot send"));
}

// Two separated halves, and one member that reaches both.
absl::StatusOr<FaultRecord> InjectPartitionBridge(TortureCluster& cluster, Rng& rng) {
  const std::vector<std::size_t> nodes = Shuffled(cluster.size(), rng);
  const std::size_t middle = nodes.size() / 2;  // The bridge.
  for (std::size_t a = 0; a < middle; ++a) {
    for (std::size_t b = middle + 1; b < nodes.size(); ++b) CutBothWays(cluster, nodes[a], nodes[b]);
  }
  return LinkFault(cluster, std::nullopt, fmt::format("n{} bridges the two sides", nodes[middle] + 1));
}

// Each of five members reaches only its two neighbours in a ring, and so a different majority.
absl::StatusOr<FaultRecord> InjectPartitionRing(TortureCluster& cluster, Rng& rng) {
  const std::vector<std::size_t> nodes = Shuffled(cluster.size(), rng);
  const std::size_t size = nodes.size();
  for (std::size_t a = 0; a < size; ++a) {
    for (std::size_t b = a + 1; b < size; ++b) {
      const bool neighbours = b - a == 1 || b - a == size - 1;
      if (!neighbours) CutBothWays(cluster, nodes[a], nodes[b]);
    }
  }
  return LinkFault(cluster, std::nullopt, fmt::format("a ring of {}", NamesOf(nodes)));
}

}  // namespace cairn::jepsen
