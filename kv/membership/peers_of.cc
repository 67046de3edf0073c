#include "kv/membership/peers_of.h"

#include <map>

#include "cairn/command.pb.h"

namespace cairn::kv {

std::vector<raft::PeerPort::Peer> PeersOf(raft::NodeId self, const raft::Membership& membership,
                                          const Members& applied, const SeenPeers& seen) {
  std::map<raft::NodeId, raft::PeerPort::Peer> known;
  for (const MemberInfo& member : applied.members) {
    known[member.id] = {.id = member.id, .urls = member.peer_urls, .incarnation = member.incarnation};
  }
  kv::v1::MemberDirectory directory;
  if (!membership.context.empty() && directory.ParseFromString(membership.context)) {
    for (const kv::v1::MemberAttributes& member : directory.members()) {
      raft::PeerPort::Peer& peer = known[raft::NodeId{member.member_id()}];
      peer.id = raft::NodeId{member.member_id()};
      peer.urls.assign(member.peer_urls().begin(), member.peer_urls().end());
      if (member.incarnation() != 0) peer.incarnation = raft::Incarnation{member.incarnation()};
    }
  }
  std::vector<raft::PeerPort::Peer> peers;
  for (const raft::NodeId id : membership.config.All()) {
    const auto found = known.find(id);
    if (id == self || found == known.end()) continue;
    raft::PeerPort::Peer& peer = peers.emplace_back(found->second);
    if (!peer.incarnation) peer.incarnation = seen.IncarnationOf(id);
  }
  return peers;
}

}  // namespace cairn::kv
