#pragma once

#include <string>
#include <vector>

#include "jepsen/cluster/cluster.h"
#include "jepsen/nemesis/nemesis.h"

namespace cairn::jepsen {

// Whom a fault of single nodes strikes: mostly one, which is the leader more often than chance would have it;
// sometimes several, or all. Only nodes that run.
std::vector<std::size_t> PickVictims(Cluster& cluster, Rng& rng);

// One, likewise.
std::size_t PickVictim(Cluster& cluster, Rng& rng);

// Any node but `node`. REQUIRES: there is one.
std::size_t PickOther(const Cluster& cluster, std::size_t node, Rng& rng);

// "n1, n3".
std::string NamesOf(const std::vector<std::size_t>& nodes);

// `did`: "killed".
Strike StrikeAt(const std::vector<std::size_t>& nodes, std::string_view did);

}  // namespace cairn::jepsen
