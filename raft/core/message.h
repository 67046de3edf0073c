// The messages between members.
#pragma once

#include <cstdint>
#include <variant>
#include <vector>

#include "raft/base/types.h"
#include "raft/core/entry.h"
#include "raft/core/member_config.h"

namespace cairn::raft {

// The Raft metadata of a snapshot.
struct SnapshotMeta {
  EntryId last;         // The last included entry; {0, 0} for a new cluster.
  MemberConfig config;  // In force at `last`.
  ClusterTime time;     // Of the entry at `last`.

  friend bool operator==(const SnapshotMeta&, const SnapshotMeta&) = default;
};

using ReadToken =
    // Identifies a ReadIndex request. Chosen by the caller; unique within a process.
    Strong<struct ReadTokenTag>;
using ReadRound = Strong<struct ReadRoundTag>;  // Counts a leader's confirmation rounds; 0 is none.

// Pre-votes and votes (Raft §5.2, thesis 9.6). Message::term is the term asked for, which for a pre-vote is
// one above the sender's own.
struct VoteRequest {
  bool pre_vote = false;
  EntryId last_log;
  // The sender received TimeoutNow (thesis 3.10), so voters disregard their live leader.
  bool leadership_transfer = false;
  // This is an early pre-vote (election.h).
  bool broken_stream = false;
};
struct VoteReply {
  bool pre_vote = false;
  bool granted = false;  // Message::term: the term asked for if granted, else the voter's own.
};

// Raft §5.3. `entries` follow `previous` without a gap.
struct AppendRequest {
  EntryId previous;
  std::vector<Entry> entries;
  Index commit;
  std::uint64_t previous_nonce = 0;  // Of the term of `previous` (raft/lineage), or 0. The core ignores it.
};
struct AppendReply {
  bool accepted = false;
  // If accepted: the sender's log is durable and matches the leader's up to here.
  Index match{};
  // If rejected: the request's previous.index, or 0 if its term was stale.
  Index rejected{};
  // If rejected: the follower's last entry at or below `rejected` whose term is at most the request's
  // previous.term. The leader probes from there.
  EntryId hint{};
};

struct HeartbeatRequest {
  Index commit;  // Capped at the receiver's match index.
  ReadRound round;
};
struct HeartbeatReply {
  ReadRound round;  // Echoes the request.
};

// A follower's reads (thesis 6.4). The reply's index must be applied before the read is served.
struct ReadIndexRequest {
  ReadToken token;
};
struct ReadIndexReply {
  ReadToken token;
  bool confirmed = false;  // False: the sender is not the leader, or no longer; retry.
  Index index;
};

// The leader tells the receiver to campaign at once (thesis 3.10).
struct TimeoutNow {};

// The receiver's replica passes this to Step() once the snapshot's data has arrived and been verified. The
// response is an AppendReply whose match is at least meta.last.index.
struct InstallSnapshot {
  SnapshotMeta meta;
};

struct RaftMessage {
  Term term;
  std::variant<VoteRequest, VoteReply, AppendRequest, AppendReply, HeartbeatRequest, HeartbeatReply,
               ReadIndexRequest, ReadIndexReply, TimeoutNow, InstallSnapshot>
      body;
};

struct Envelope {
  NodeId from;
  NodeId to;
  RaftMessage message;
};

// Stateless validation of a peer's message. The core ignores messages that fail, and trusts the others.
[[nodiscard]] bool IsWellFormed(NodeId self, NodeId from, const RaftMessage& message);

}  // namespace cairn::raft
