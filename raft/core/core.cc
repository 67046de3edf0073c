#include "raft/core/core.h"

#include <algorithm>
#include <utility>

#include "raft/base/assert.h"
#include "raft/base/status.h"
#include "raft/core/core_state.h"
#include "raft/core/election.h"
#include "raft/core/follower.h"
#include "raft/core/install.h"
#include "raft/core/leader.h"
#include "raft/core/membership.h"
#include "raft/core/message.h"
#include "raft/core/reads.h"
#include "raft/core/replication.h"
#include "raft/core/transfer.h"

namespace cairn::raft {
namespace {

// The message types that only a leader sends.
template <typename Body>
constexpr bool kOnlyFromLeader =
    std::is_same_v<Body, AppendRequest> || std::is_same_v<Body, HeartbeatRequest> ||
    std::is_same_v<Body, InstallSnapshot> || std::is_same_v<Body, TimeoutNow>;

void Handle(CoreState& state, NodeId from, AppendRequest&& request) {
  HandleAppendRequest(state, from, std::move(request));
}
void Handle(CoreState& state, NodeId from, HeartbeatRequest&& request) {
  HandleHeartbeatRequest(state, from, request);
}
void Handle(CoreState& state, NodeId from, InstallSnapshot&& request) {
  HandleInstallSnapshot(state, from, request);
}
void Handle(CoreState& state, NodeId, TimeoutNow&&) { HandleTimeoutNow(state); }
void Handle(CoreState& state, NodeId from, AppendReply&& reply) { HandleAppendReply(state, from, reply); }
void Handle(CoreState& state, NodeId from, HeartbeatReply&& reply) {
  HandleHeartbeatReply(state, from, reply);
}
void Handle(CoreState& state, NodeId from, ReadIndexRequest&& request) {
  HandleReadIndexRequest(state, from, request);
}
void Handle(CoreState& state, NodeId, ReadIndexReply&& reply) { HandleReadIndexReply(state, reply); }

// A message of an older term changes no state, but requests are rejected so that the sender learns the
// current term (Raft §5.1). Otherwise a member whose term ran ahead during a partition could never rejoin.
template <typename Body>
void RejectStaleMessage(CoreState& state, NodeId from, const Body& body) {
  if (HidesTerm(state)) return;
  if constexpr (kOnlyFromLeader<Body>) {
    RejectStaleLeader(state, from);
  } else if constexpr (std::is_same_v<Body, ReadIndexRequest>) {
    state.outbox.SendNow(from, state.term,
                         ReadIndexReply{.token = body.token, .confirmed = false, .index = {}});
  }
}

template <typename Body>
void StepInTerm(CoreState& state, NodeId from, Term term, Body&& body) {
  constexpr bool kFromLeader = kOnlyFromLeader<std::decay_t<Body>>;
  if (term < state.term) return RejectStaleMessage(state, from, body);
  if (term > state.term) {
    // Raft §5.1: a higher term turns any role into a follower.
    BecomeFollower(state, term, kFromLeader ? std::optional(from) : std::nullopt);
  } else if constexpr (kFromLeader) {
    if (!AcceptLeader(state, from)) return;
  }
  Handle(state, from, std::forward<Body>(body));
}

// Vote messages have their own term rules: a pre-vote's higher term must not be adopted.
void StepInTerm(CoreState& state, NodeId from, Term term, VoteRequest&& request) {
  HandleVoteRequest(state, from, term, request);
}
void StepInTerm(CoreState& state, NodeId from, Term term, VoteReply&& reply) {
  HandleVoteReply(state, from, term, reply);
}

HardState HardStateOf(const CoreState& state) { return {.term = state.term, .vote = state.vote}; }

bool HasUnwritten(const CoreState& state) {
  return HardStateOf(state) != state.written_hard_state ||
         state.log.first_unwritten() <= state.log.last().index;
}

// No entries are applied while a snapshot is being installed.
bool HasEntriesToApply(const CoreState& state) {
  return !state.installing && state.applying < state.log.commit();
}

void TakeWrites(CoreState& state, Output& output) {
  if (!HasUnwritten(state)) return;
  if (HardStateOf(state) != state.written_hard_state) {
    state.written_hard_state = HardStateOf(state);
    state.hard_state_write = state.writes.next();
    output.hard_state = state.written_hard_state;
  }
  const std::span<const Entry> entries = state.log.TakeUnwritten();
  output.entries.assign(entries.begin(), entries.end());
  output.write = state.writes.Begin(state.log.last().index);
}

// Hands the next committed entries to the state machine, in log order and each once. Applying cannot be
// undone, so the page never passes the commit index, above which a later leader may replace entries. The page
// may pass what this member has synced, because a quorum has those entries; Reconcile() handles a state that
// is ahead of the log after a crash.
void TakeCommitted(CoreState& state, Output& output) {
  if (!HasEntriesToApply(state)) return;
  const std::size_t count = state.log.commit().value() - state.applying.value();
  const auto page = state.log.From(Next(state.applying), count, state.options.max_committed_bytes);
  CAIRN_ASSERT(!page.empty(), "applying={} commit={}", state.applying, state.log.commit());
  CAIRN_ASSERT(page.front().id.index == Next(state.applying), "first={} applying={}", page.front().id.index,
               state.applying);
  output.committed.assign(page.begin(), page.end());
  state.applying = page.back().id.index;
}

}  // namespace

Core::Core(const CoreOptions& options, RestoredState restored)
    : state_(std::make_unique<CoreState>(options, std::move(restored))) {}

Core::~Core() = default;

void Core::Step(NodeId from, RaftMessage message) {
  if (!IsWellFormed(state_->self(), from, message)) return;
  std::visit([&](auto& body) { StepInTerm(*state_, from, message.term, std::move(body)); }, message.body);
}

void Core::Tick() {
  if (state_->as_leader() != nullptr) {
    TickLeader(*state_);
  } else {
    TickElection(*state_);
  }
}

int Core::deferrable_ticks() const {
  // After a pause of the process, deferred ticks must not use up the election timeout.
  const int most = state_->options.election_ticks / 2;
  if (const Leader* leader = state_->as_leader()) {
    if (leader->transfer) return 0;
    return leader->peers.empty() ? most : state_->options.heartbeat_ticks - 1 - leader->ticks_since_heartbeat;
  }
  const Follower* follower = state_->as_follower();
  if (follower == nullptr || !follower->leader || follower->leader_stream_broken) return 0;
  return std::max(most - state_->timer.elapsed(), 0);
}

ProposeResult Core::Propose(std::span<Proposal> proposals, ClusterTime now) {
  return ProposeEntries(*state_, proposals, now);
}

void Core::ReadIndex(ReadToken token) { RequestReadIndex(*state_, token); }

absl::Status Core::ChangeMembership(ProposalId id, const MembershipChange& change, ClusterTime now) {
  CAIRN_RETURN_IF_ERROR(ProposeMembership(*state_, id, change, now));
  // A smaller quorum may already have the uncommitted entries.
  AdvanceCommit(*state_);
  return absl::OkStatus();
}

ReadRound Core::StartHeartbeatRound() {
  CAIRN_ASSERT(is_leader(), "a heartbeat round without leading term {}", state_->term);
  const ReadRound round = state_->as_leader()->reads.AdvanceRound();
  SendHeartbeats(*state_, HeartbeatScope::kAllPeers);
  return round;
}

bool Core::HasConfirmed(NodeId id, ReadRound round) const {
  CAIRN_ASSERT(is_leader(), "a heartbeat round without leading term {}", state_->term);
  const auto& peers = state_->as_leader()->peers;
  const auto peer = peers.find(id);
  return id == state_->self() || (peer != peers.end() && peer->second.confirmed_round >= round);
}

absl::Status Core::TransferLeadership(NodeId to, int extra_ticks) {
  return StartTransfer(*state_, to, extra_ticks);
}

void Core::LogPersisted(WriteNumber write) {
  state_->writes.Persisted(write);
  CountDurableSelfVote(*state_, write);
  if (state_->as_leader() != nullptr) AdvanceCommit(*state_);
}

void Core::Applied(Index index) {
  CAIRN_ASSERT(index <= state_->applying, "index={} handed_out={}", index, state_->applying);
  state_->applied = std::max(state_->applied, index);
}

void Core::SnapshotInstalled(Index index) { FinishInstall(*state_, index); }

void Core::SnapshotSent(NodeId to, std::optional<Index> index) { HandleSnapshotSent(*state_, to, index); }

void Core::PeerUnreachable(NodeId peer) {
  Leader* leader = state_->as_leader();
  if (leader == nullptr) return;
  const auto progress = leader->peers.find(peer);
  if (progress == leader->peers.end()) return;
  Progress& lost = progress->second;
  lost.OnUnreachable();
  if (lost.recently_active || lost.active_before) lost.reconnect_ticks = state_->options.reconnect_ticks;
}

void Core::StreamBroken(NodeId peer) { HandleBrokenStream(*state_, peer); }

void Core::LinkCongested(NodeId peer) {
  if (Leader* leader = state_->as_leader()) {
    const auto progress = leader->peers.find(peer);
    if (progress != leader->peers.end()) progress->second.OnCongested();
  } else if (state_->known_leader() == peer) {
    // Data also moves to and from a member that no longer leads, so only its messages renew this allowance.
    // By default it lets the largest request cross a line of 5 Mbit/s twice.
    constexpr int kMaxCongestedTimeouts = 20;
    if (++state_->as_follower()->congested_ticks <= kMaxCongestedTimeouts * state_->options.election_ticks)
      state_->timer.Restart();
  }
}

void Core::CompactLog(Index index) {
  CAIRN_ASSERT(index <= state_->applied, "index={} applied={}", index, state_->applied);
  if (index <= state_->log.base().index) return;
  state_->log.CompactTo(index);
  state_->configs.CompactTo(index);
}

void Core::ForgetLeader() { raft::ForgetLeader(*state_); }

void Core::StorageStalled() {
  state_->storage_stalled = true;
  // A pre-candidate gives up, since the election that follows needs the disk. A candidate has begun its
  // write, and holds up nobody by waiting for it.
  if (std::holds_alternative<PreCandidate>(state_->role)) BecomeFollower(*state_, state_->term, std::nullopt);
}

void Core::Resign() {
  if (is_leader()) BecomeFollower(*state_, state_->term, std::nullopt);
}

void Core::StorageResumed() { state_->storage_stalled = false; }

Output Core::TakeOutput() {
  CoreState& state = *state_;
  if (Leader* leader = state.as_leader(); leader != nullptr && leader->flush_due) {
    leader->flush_due = false;
    SendAppends(state);
  }
  StartReadRound(state);
  Output output;
  state.outbox.DrainTo(output);
  TakeWrites(state, output);
  TakeCommitted(state, output);
  if (state.writes.idle()) {
    // Nothing is being written, so there is nothing to wait for.
    std::move(output.send_after_sync.begin(), output.send_after_sync.end(),
              std::back_inserter(output.send_now));
    output.send_after_sync.clear();
  }
  if (!output.send_after_sync.empty()) output.sync_point = state.writes.last_begun();
  return output;
}

bool Core::HasOutput() const {
  const Leader* leader = state_->as_leader();
  if (leader != nullptr && leader->flush_due) return true;
  return !state_->outbox.empty() || HasUnwritten(*state_) || HasEntriesToApply(*state_) ||
         state_->forwarded_reads.can_start();
}

std::vector<Entry> Core::CommittedEntries(Index from, std::size_t max_bytes) const {
  const LogView& log = state_->log;
  if (from <= log.base().index || from > log.commit()) return {};
  const std::size_t committed = log.commit().value() - from.value() + 1;
  const auto page =
      log.From(from, std::min<std::size_t>(committed, state_->options.max_append_entries), max_bytes);
  return {page.begin(), page.end()};
}

std::span<const Entry> Core::unapplied() const { return state_->log.After(state_->applied); }

bool Core::has_current_commit() const { return is_leader() && HasCommittedInOwnTerm(*state_); }

CoreStatus Core::status() const {
  const CoreState& state = *state_;
  CoreStatus status{.role = static_cast<RoleName>(state.role.index()),
                    .term = state.term,
                    .leader = state.known_leader(),
                    .commit = state.log.commit(),
                    .applied = state.applied,
                    .last = state.log.last(),
                    .durable = state.writes.durable(),
                    .first_kept = state.log.base(),
                    .time = state.log.last_time(),
                    .config = state.config(),
                    .peers = {},
                    .transferring_to = {}};
  if (const Leader* leader = state.as_leader()) {
    for (const auto& [id, peer] : leader->peers) {
      status.peers.push_back({.id = id,
                              .state = static_cast<PeerStatus::State>(peer.state()),
                              .match = peer.match(),
                              .next = peer.next(),
                              .recently_active = peer.recently_active || peer.active_before,
                              .lost_acknowledged = peer.lost_acknowledged()});
    }
    if (leader->transfer) status.transferring_to = leader->transfer->to;
  }
  return status;
}

bool Core::is_leader() const { return state_->as_leader() != nullptr; }

std::optional<NodeId> Core::leader() const { return state_->known_leader(); }

Term Core::term() const { return state_->term; }

Index Core::commit() const { return state_->log.commit(); }
const MemberConfig& Core::config() const { return state_->config(); }

const CoreState& Inspect(const Core& core) { return *core.state_; }

}  // namespace cairn::raft
