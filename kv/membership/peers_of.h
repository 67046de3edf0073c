#pragma once

#include <vector>

#include "kv/datadir/seen_peers.h"
#include "kv/model/member.h"
#include "raft/base/types.h"
#include "raft/core/member_config.h"
#include "raft/replica/ports.h"

namespace cairn::node {

// The other members' addresses and incarnations: from the entry that made the membership, else from what is
// applied; the incarnation, else from who introduced itself here.
std::vector<raft::PeerPort::Peer> PeersOf(raft::NodeId self, const raft::Membership& membership,
                                          const kv::Members& applied, const SeenPeers& seen);

}  // namespace cairn::node
