#pragma once

#include <map>
#include <vector>

#include "raft/base/types.h"
#include "raft/core/core.h"
#include "raft/core/member_config.h"
#include "raft/replica/ports.h"

namespace cairn::raft {

// Maintains the set of peers to which the transport connects.
//
// A configuration takes effect when it is appended (Raft §6), so a new member is connected then. A member is
// disconnected only when its removal commits: until then its vote may be needed, and the entry may be
// truncated. A member keeps its address even if a later entry omits it. Not thread-safe; owned by Replica.
class PeerTable {
 public:
  PeerTable(NodeId self, PeersOf peers_of, PeerPort& port)
      : self_(self), peers_of_(std::move(peers_of)), port_(port) {}

  // Loads the applied configuration and the later ones in the log, at startup.
  void Restored(const RestoredState& restored);

  // Adds the members of an uncommitted entry, which overwrites the log from `at` on.
  void Appended(Index at, const Membership& membership);

  // Adds and drops peers for a committed entry. Peers in a later, uncommitted configuration stay.
  void Committed(Index at, const Membership& membership);

  // Adds and drops peers after a snapshot has replaced the log.
  void Installed(const Membership& membership);

  // Calls PeersOf() again: member data, such as an incarnation, changed without a membership entry.
  void Refresh(const MemberConfig& config);

 private:
  void AddPeers(const Membership& membership);
  void DropAllBut(const MemberConfig& config);
  void UpdateTransport();

  const NodeId self_;
  PeersOf peers_of_;
  PeerPort& port_;
  std::map<NodeId, PeerPort::Peer> peers_;
  std::map<Index, MemberConfig> appended_;  // In the log, not committed.
};

}  // namespace cairn::raft
