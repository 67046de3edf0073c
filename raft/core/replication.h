#pragma once

#include <cstdint>
#include <span>

#include "raft/base/types.h"
#include "raft/core/core_state.h"
#include "raft/core/input.h"
#include "raft/core/message.h"

// The sending side of log replication (Raft §5.3, thesis 10.2). leader.h handles the replies.
namespace cairn::raft {

ProposeResult ProposeEntries(CoreState& state, std::span<Proposal> proposals, ClusterTime now);

// Appends one entry, keeping cluster time monotonic. REQUIRES: leader.
void AppendAsLeader(CoreState& state, EntryKind kind, ProposalId id, Payload payload, ClusterTime now);

// Adds and removes Progress entries to match the current configuration. REQUIRES: leader.
void SyncPeersWithConfig(CoreState& state);

// If true, the commit index covers all that earlier leaders committed (Raft §5.4.2, §8).
[[nodiscard]] bool HasCommittedInOwnTerm(const CoreState& state);

// Sends each peer its missing entries, as far as flow control allows. REQUIRES: leader.
void SendAppends(CoreState& state);

enum class HeartbeatScope : std::uint8_t {
  kAllPeers,  // Periodic; a reply may resume paused replication.
  kVoters,    // For a read round; a reply only confirms leadership.
};
void SendHeartbeats(CoreState& state, HeartbeatScope scope);

}  // namespace cairn::raft
