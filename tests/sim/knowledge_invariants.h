#pragma once

#include <map>

#include "raft/base/types.h"
#include "raft/core/core.h"
#include "raft/core/core_state.h"
#include "raft/core/message.h"

namespace cairn::sim {

// Asserts that a member's commit index and peer progress are justified by messages that it received. This
// catches an unjustified value even when it happens to be correct, as it nearly always is.
class KnowledgeInvariants {
 public:
  KnowledgeInvariants() = default;
  explicit KnowledgeInvariants(const raft::Core& started);

  // Call before the core receives the message.
  void OnReceive(raft::NodeId from, const raft::RaftMessage& message);
  void OnOutput(const raft::Core& core, const raft::Output& output);

 private:
  // The highest values that a peer has acknowledged in its latest term.
  struct PeerAcks {
    raft::Term term{};
    raft::Index match{};
    raft::ReadRound round{};
    raft::Index last_match{};  // The match that the leader had at its last output.
  };

  void CheckPeers(const raft::CoreState& state);
  void CheckLeadershipTransfer(const raft::CoreState& state, const raft::Output& output) const;

  std::map<raft::NodeId, PeerAcks> acks_;
  raft::Index reported_commit_;  // The highest index of this log that a leader has reported committed.
  bool was_follower_ = true;     // At the last output.
};

}  // namespace cairn::sim
