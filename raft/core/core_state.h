#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <utility>
#include <variant>

#include "raft/base/rng.h"
#include "raft/base/types.h"
#include "raft/core/input.h"
#include "raft/core/log_view.h"
#include "raft/core/member_config.h"
#include "raft/core/message.h"
#include "raft/core/options.h"
#include "raft/core/output.h"
#include "raft/core/progress.h"
#include "raft/core/read_queue.h"
#include "raft/core/write_tracker.h"

namespace cairn::raft {

// The roles (Raft §5.1, plus the pre-candidate of election.h), each with the state that only it needs.

struct Follower {
  std::optional<NodeId> leader;  // The leader of the current term, if known.

  // The stream to `leader` broke and an immediate reconnect failed, so its process is probably dead.
  bool leader_stream_broken = false;
  std::optional<int> early_pre_vote_ticks =
      std::nullopt;         // Ticks until the early pre-vote. Set only if leader_stream_broken.
  int congested_ticks = 0;  // Since the leader's last message. See Core::LinkCongested().
};

struct PreCandidate {
  std::map<NodeId, bool> votes;  // For an election in the next term; our own included.
};

struct Candidate {
  std::map<NodeId, bool> votes;   // Includes the candidate's own vote only once that is durable.
  WriteNumber self_vote_write{};  // The write that persists its own vote.
  // After a timeout it asks for pre-votes for the next term, and late votes still count meanwhile.
  std::optional<PreCandidate> next = std::nullopt;
};

struct Transfer {
  NodeId to;
  int ticks = 0;  // Until the transfer is aborted.
};

struct Leader {
  explicit Leader(std::size_t max_pending_reads) : reads(max_pending_reads) {}

  std::map<NodeId, Progress> peers;  // All other members of the current configuration.
  ReadQueue reads;
  std::optional<Transfer> transfer = std::nullopt;
  std::size_t uncommitted_bytes = 0;  // Payload bytes beyond the commit index.
  int ticks_since_heartbeat = 0;      // Since the last heartbeat.
  int quorum_ticks = 0;               // Since the last quorum check.
  bool flush_due = true;              // Something may have to be sent to peers at the next TakeOutput().
};

using Role = std::variant<Follower, PreCandidate, Candidate, Leader>;

// The election timer, in ticks. Each election draws a new timeout from [T, 2T), where T is `election_ticks`,
// so that two members rarely time out together (Raft §5.2). A backoff doubles T that many times.
class ElectionTimer {
 public:
  static constexpr int kMaxBackoff = 3;

  ElectionTimer(int election_ticks, Rng& rng) : election_ticks_(election_ticks) { RestartRandomized(rng); }

  void Restart() { elapsed_ = 0; }
  void RestartRandomized(Rng& rng, int backoff = 0) {
    const int least = election_ticks_ << backoff;
    elapsed_ = 0;
    timeout_ = least + static_cast<int>(rng.Below(static_cast<std::uint64_t>(least)));
  }

  // Returns whether the timeout has passed.
  bool Tick() { return ++elapsed_ >= timeout_; }

  // Whether fewer than T ticks have passed since the last restart.
  [[nodiscard]] bool within_min_timeout() const { return elapsed_ < election_ticks_; }
  [[nodiscard]] int elapsed() const { return elapsed_; }
  [[nodiscard]] int timeout() const { return timeout_; }

 private:
  int election_ticks_;
  int elapsed_ = 0;
  int timeout_ = 0;  // Invariant: T <= timeout_ < 2T << kMaxBackoff.
};

// The whole state of a Core. The rules of Raft are functions over it, one file per subject (see the README).
// Parts with their own invariants are classes; invariants.h checks the invariants that span them.
struct CoreState {
  CoreState(const CoreOptions& core_options, RestoredState restored);

  const CoreOptions options;
  Rng rng;

  Term term;                     // The paper's currentTerm. Never decreases.
  std::optional<NodeId> vote;    // The paper's votedFor. Set at most once per term.
  HardState written_hard_state;  // As last passed to the disk in an Output.
  WriteNumber hard_state_write;  // That Output's write.

  LogView log;
  ConfigHistory configs;  // Follows the log entry by entry.
  WriteTracker writes;
  Index applying;  // The last index in an Output::committed. Invariant: applied <= applying.
  Index applied;   // Invariant: <= log.commit().

  Role role;
  ElectionTimer timer;  // Unused on a leader.
  int backoff = 0;      // For the next election: this member's elections since it last knew a leader, capped.
  // The term of the last early pre-vote (election.h). One per term suffices for a fast failover, and keeps a
  // flapping network from causing repeated elections.
  std::optional<Term> early_pre_vote_term;

  bool storage_stalled = false;  // A log write hangs; the member does not campaign.

  ForwardedReads forwarded_reads;          // Empty except on a follower that knows its leader.
  std::optional<SnapshotMeta> installing;  // The snapshot being installed. Appends are ignored meanwhile.
  Outbox outbox;

  [[nodiscard]] NodeId self() const { return options.self; }
  [[nodiscard]] const MemberConfig& config() const { return configs.current(); }
  [[nodiscard]] Leader* as_leader() { return std::get_if<Leader>(&role); }
  [[nodiscard]] const Leader* as_leader() const { return std::get_if<Leader>(&role); }
  [[nodiscard]] Follower* as_follower() { return std::get_if<Follower>(&role); }
  [[nodiscard]] const Follower* as_follower() const { return std::get_if<Follower>(&role); }
  [[nodiscard]] std::optional<NodeId> known_leader() const;

  // Both also update `configs`. REQUIRES: as in LogView; a kMembership payload decodes.
  void AppendEntry(Entry entry);
  void TruncateLog(Index from);
};

}  // namespace cairn::raft
