#pragma once

// The consensus core: a pure function of its inputs. See raft/core/README.md.

#include <absl/status/status.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "raft/base/types.h"
#include "raft/core/entry.h"
#include "raft/core/input.h"
#include "raft/core/member_config.h"
#include "raft/core/message.h"
#include "raft/core/options.h"
#include "raft/core/output.h"

namespace cairn::raft {

enum class RoleName : std::uint8_t { kFollower, kPreCandidate, kCandidate, kLeader };

struct PeerStatus {
  NodeId id;
  enum class State : std::uint8_t { kProbe, kReplicate, kSnapshot } state;
  Index match;
  Index next;
  bool recently_active;    // Responded within the last one or two election timeouts.
  bool lost_acknowledged;  // See Progress::lost_acknowledged().
};

struct CoreStatus {
  RoleName role;
  Term term;
  std::optional<NodeId> leader;
  Index commit;
  Index applied;
  EntryId last;
  Index durable;
  EntryId first_kept;  // The id before the first entry held in memory.
  ClusterTime time;    // Of the last entry. A discarded entry must not move the clock of a later term.
  MemberConfig config;
  std::vector<PeerStatus> peers;  // Leader only.
  std::optional<NodeId> transferring_to;
};

struct CoreState;

// One member's Raft state machine. Inputs only change its state. All effects leave through TakeOutput(),
// which batches the inputs since its last call into as few messages per peer as possible.
//
// Not thread-safe; owned by the replica. The same options, state and inputs give the same outputs.
class Core {
 public:
  Core(const CoreOptions& options, RestoredState restored);
  ~Core();
  Core(const Core&) = delete;
  Core& operator=(const Core&) = delete;

  // Handles a peer's message. Invalid messages are ignored and never fail an assertion.
  void Step(NodeId from, RaftMessage message);

  void Tick();
  // How many of the next ticks send nothing, so that the owner may deliver them late, before the next input.
  [[nodiscard]] int deferrable_ticks() const;

  // Leader only. `now` is the proposed cluster time; the core raises it if time would go backwards.
  ProposeResult Propose(std::span<Proposal> proposals, ClusterTime now);

  // Any role. Each token appears exactly once in Output::reads, confirmed or not.
  void ReadIndex(ReadToken token);

  // Leader only. FailedPrecondition: not leader, another change is in flight, or no entry of this term is
  // committed yet. InvalidArgument: see ApplyChange().
  absl::Status ChangeMembership(ProposalId id, const MembershipChange& change, ClusterTime now);

  // Sends all peers a heartbeat of a new round, and returns the round. REQUIRES: is_leader().
  ReadRound StartHeartbeatRound();
  // Whether `id` is this member, or has responded to `round` or a later one. REQUIRES: is_leader().
  [[nodiscard]] bool HasConfirmed(NodeId id, ReadRound round) const;

  // Leader only (thesis 3.10). InvalidArgument: `to` is unknown or a learner. A transfer to itself is a
  // no-op. The target has an election timeout plus `extra_ticks` to catch up and campaign.
  absl::Status TransferLeadership(NodeId to, int extra_ticks = 0);

  // Reports that all writes up to `write` are durable. Repeated and late calls are harmless.
  void LogPersisted(WriteNumber write);

  // The state machine has applied everything up to this index.
  void Applied(Index index);

  // The snapshot of Output::install is in the state machine and the log starts after it, both durable.
  void SnapshotInstalled(Index index);

  // The snapshot for `to` was received as a whole at `index`, or (nullopt) could not be sent.
  void SnapshotSent(NodeId to, std::optional<Index> index);

  // Messages to this peer are being lost: go back to probing it.
  void PeerUnreachable(NodeId peer);

  // Reports that the stream to `peer` broke and an immediate reconnect failed. If `peer` is the leader, this
  // may start an early pre-vote (election.h).
  void StreamBroken(NodeId peer);

  // Reports that data to or from `peer` arrives, but slowly. That counts as contact, so a thin link causes no
  // election. It confirms no read and commits nothing, so a false report cannot harm safety. Call it after
  // each Tick() while it holds.
  void LinkCongested(NodeId peer);

  // Drops entries up to `index` from memory. The caller must keep the entries that follow a snapshot in
  // flight. REQUIRES: index <= applied.
  void CompactLog(Index index);

  // Makes a follower forget a leader that is known to be dead or shutting down, so that it grants votes at
  // once.
  void ForgetLeader();

  // Makes a leader step down within its term.
  void Resign();

  // Reports that a log write hangs. The member does not campaign until StorageResumed(), because it could not
  // persist its own vote.
  void StorageStalled();
  void StorageResumed();

  // All effects since the last call.
  [[nodiscard]] Output TakeOutput();
  // Whether TakeOutput() may return something; it may still turn out to be empty.
  [[nodiscard]] bool HasOutput() const;

  // About `max_bytes` of committed entries, beginning at `from`. Empty if that is compacted or not committed.
  [[nodiscard]] std::vector<Entry> CommittedEntries(Index from, std::size_t max_bytes) const;

  // The entries after the last Applied(), committed or not. Valid until the next non-const call.
  // REQUIRES: is_leader().
  [[nodiscard]] std::span<const Entry> unapplied() const;
  // Whether this member leads, and knows every entry that has ever been committed to be so (Raft §8).
  [[nodiscard]] bool has_current_commit() const;

  [[nodiscard]] CoreStatus status() const;
  [[nodiscard]] bool is_leader() const;
  [[nodiscard]] std::optional<NodeId> leader() const;
  [[nodiscard]] Term term() const;
  [[nodiscard]] Index commit() const;
  [[nodiscard]] const MemberConfig& config() const;

 private:
  friend const CoreState& Inspect(const Core& core);

  std::unique_ptr<CoreState> state_;
};

// The whole state, for the invariant checker and for tests (raft/core/core_state.h).
const CoreState& Inspect(const Core& core);

}  // namespace cairn::raft
