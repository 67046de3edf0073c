#pragma once

#include <vector>

#include "kv/datadir/seen_peers.h"
#include "kv/model/member.h"
#include "raft/base/types.h"
#include "raft/core/member_config.h"
#include "raft/replica/ports.h"

namespace cairn::kv {

// Returns the other members' URLs and incarnations for the transport. The membership entry takes precedence
// over the applied state; an incarnation missing from both comes from `seen`.
std::vector<raft::PeerPort::Peer> PeersOf(raft::NodeId self, const raft::Membership& membership,
                                          const Members& applied, const SeenPeers& seen);

}  // namespace cairn::kv
