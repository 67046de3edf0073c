#pragma once

#include <absl/status/status.h>

#include <functional>
#include <map>
#include <memory>

#include "kv/apply/database.h"
#include "raft/lineage/lineage.h"
#include "raft/transport/handshake.h"

namespace cairn::sim {

// The small files of a data directory. Each change is durable at once.
struct MemberFiles {
  raft::ClusterId cluster{1};
  raft::Incarnation incarnation;
  std::map<raft::NodeId, raft::Incarnation> seen_peers = {};
  raft::Lineage lineage = {};
};

// A process's handshakes, by the production rules. The reference arguments outlive it.
class SimPeerPort {
 public:
  SimPeerPort(raft::NodeId id, MemberFiles& files, const kv::KvDatabase& database, raft::RunId run,
              const raft::RestoredState& restored);

  // Runs the handshake in both directions, unless the two have a stream. Unavailable: try again.
  absl::Status Connect(SimPeerPort& peer);
  [[nodiscard]] bool IsConnected(raft::NodeId peer) const {
    return streams_.contains(peer) && !streams_.at(peer).expired();
  }
  void Disconnect(raft::NodeId peer) { streams_.erase(peer); }
  // One direction, as for a snapshot.
  absl::Status Admit(const SimPeerPort& peer);

  [[nodiscard]] raft::LineageTracker& lineage() { return lineage_; }
  void RecordLineage() { files_.lineage = lineage_.known(); }
  [[nodiscard]] raft::RunId run() const { return identity_.run; }
  [[nodiscard]] std::optional<raft::Incarnation> IncarnationOf(raft::NodeId peer) const;

  // As TransportHooks::admits_run. No stream is made until the supervisor has set it.
  std::function<bool(const raft::Hello&, bool dialled)> admits_run;

 private:
  MemberFiles& files_;
  const kv::KvDatabase& database_;
  raft::LineageTracker lineage_;
  const raft::HandshakeIdentity identity_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>();  // A stream ends with either process.
  std::map<raft::NodeId, std::weak_ptr<bool>> streams_;
};

}  // namespace cairn::sim
