#pragma once

#include <string>
#include <vector>

#include "jepsen/cluster/cluster.h"
#include "jepsen/nemesis/nemesis.h"

namespace cairn::jepsen {

// Picks the running members that a fault targets: usually one, biased towards the leader; sometimes several
// or all.
std::vector<std::size_t> PickVictims(TortureCluster& cluster, Rng& rng);

// Picks one member, biased towards the leader.
std::size_t PickVictim(TortureCluster& cluster, Rng& rng);

// A random member other than `node`. REQUIRES: there is one.
std::size_t PickOther(const TortureCluster& cluster, std::size_t node, Rng& rng);

// "n1, n3".
std::string NamesOf(const std::vector<std::size_t>& nodes);

// Describes a fault such as "n1, n3 killed".
FaultRecord FaultAt(const std::vector<std::size_t>& nodes, std::string_view action);

}  // namespace cairn::jepsen
