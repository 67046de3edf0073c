#include "tests/sim/sim_peer_port.h"

#include "raft/base/status.h"

namespace cairn::sim {

SimPeerPort::SimPeerPort(raft::NodeId id, MemberFiles& files, const kv::KvDatabase& database, raft::RunId run,
                         const raft::RestoredState& restored)
    : files_(files),
      database_(database),
      lineage_(id, files.lineage, restored),
      identity_{.cluster = files.cluster,
                .self = id,
                .incarnation = files.incarnation,
                .lineage = &lineage_,
                .run = run} {
  lineage_.HoldElections(true);  // The supervisor starts in a later event.
  // As in NodeStorage::Replay().
  if (lineage_.log_is_empty() && restored.hard_state.term == raft::Term{} &&
      lineage_.known().committed.index > raft::Index{})
    files.seen_peers.clear();
}

std::optional<raft::Incarnation> SimPeerPort::IncarnationOf(raft::NodeId peer) const {
  const std::shared_ptr<const kv::Members> members = database_.members();
  if (const kv::MemberInfo* member = members->Find(peer); member != nullptr && member->incarnation)
    return member->incarnation;
  const auto seen = files_.seen_peers.find(peer);
  return seen == files_.seen_peers.end() ? std::nullopt : std::optional(seen->second);
}

// Removed members are let in, since the core must tolerate them.
absl::Status SimPeerPort::Admit(const SimPeerPort& peer) {
  const raft::Hello hello = raft::MakeHello(peer.identity_, identity_.self);
  CAIRN_RETURN_IF_ERROR(raft::CheckHello(identity_, hello, {.incarnation = IncarnationOf(hello.member)}));
  files_.seen_peers[hello.member] = hello.incarnation;
  return absl::OkStatus();
}

absl::Status SimPeerPort::Connect(SimPeerPort& peer) {
  std::weak_ptr<bool>& stream = streams_[peer.identity_.self];
  if (!stream.expired()) return absl::OkStatus();
  if (!admits_run || !peer.admits_run ||
      !peer.admits_run(raft::MakeHello(identity_, peer.identity_.self), /*dialled=*/false) ||
      !admits_run(raft::MakeHello(peer.identity_, identity_.self), /*dialled=*/true))
    return absl::UnavailableError("not admitted");
  CAIRN_RETURN_IF_ERROR(peer.Admit(*this));
  CAIRN_RETURN_IF_ERROR(Admit(peer));
  stream = peer.alive_;
  peer.streams_[identity_.self] = alive_;
  return absl::OkStatus();
}

}  // namespace cairn::sim
