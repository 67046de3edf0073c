#include "raft/replica/replica.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "raft/base/assert.h"
#include "raft/base/probe.h"
#include "raft/base/status.h"
#include "raft/core/log_view.h"
#include "raft/core/quorum.h"
#include "raft/lineage/lineage.h"

namespace cairn::raft {
namespace {

// How long requests wait for a leader, in maximum election timeouts. An election takes one, or two after a
// split vote.
constexpr std::uint64_t kHoldTimeouts = 2;
// Leaving the idle state costs a wake-up, which a sequential client should not pay for each request.
constexpr std::uint64_t kTicksUntilIdle = 10;
constexpr int kMaxDeferredTicks = 15;
// While there are requests. It bounds how late their timeouts are.
constexpr int kMaxDeferredBusyTicks = 4;

// While a link is congested, requests get this many times their timeout. On a thin link a large request
// needs longer than that, and would fail although it is about to commit.
constexpr std::uint64_t kCongestedTimeoutFactor = 4;

std::uint64_t TicksOf(std::chrono::milliseconds duration, std::chrono::milliseconds tick) {
  return static_cast<std::uint64_t>((duration + tick - std::chrono::milliseconds(1)) / tick);
}

// A pause of the leader counts as cluster time for this long, which exceeds the deferred ticks.
std::uint64_t MaxClockGapMs(const ReplicaOptions& options) {
  const std::chrono::milliseconds contact =
      std::max(std::chrono::milliseconds(300), 2 * options.core.heartbeat_ticks * options.tick);
  return static_cast<std::uint64_t>(std::min(contact, options.core.election_ticks * options.tick).count());
}

}  // namespace

Replica::Replica(const ReplicaOptions& options, const RestoredState& restored, const Ports& ports,
                 PeersOf peers_of, ReplicaMetrics& metrics)
    : options_(options),
      self_(options.core.self),
      ports_(ports),
      metrics_(metrics),
      election_ticks_(static_cast<std::uint64_t>(options.core.election_ticks)),
      timeout_ticks_(TicksOf(options.request_timeout, options.tick) + 2 * election_ticks_),
      hold_ticks_(kHoldTimeouts * 2 * election_ticks_),
      core_(options.core, restored),
      log_(ports.log),
      clients_(options),
      clock_(MaxClockGapMs(options)),
      peers_(self_, std::move(peers_of), ports.peers),
      retention_(options, restored, ports.machine.flushed().index),
      snapshots_(ports.peers, retention_, election_ticks_),
      transfer_(core_, election_ticks_, options.no_op),
      backlog_(restored.applied, {.entries = options.max_unapplied_entries,
                                  .bytes = options.max_unapplied_bytes,
                                  .wait_ticks = std::max<std::uint64_t>(election_ticks_ / 2, 1)}),
      throttle_(options.throttled_bytes_per_second * static_cast<std::uint64_t>(options.tick.count()) / 1000),
      admission_({.options = options_,
                  .core = core_,
                  .clock = clock_,
                  .own = clients_.proposals,
                  .peers = ports.peers,
                  .metrics = metrics},
                 timeout_ticks_),
      served_({.options = options_,
               .core = core_,
               .clock = clock_,
               .backlog = backlog_,
               .own = clients_.proposals,
               .peers = ports.peers}),
      log_end_(restored.entries.empty() ? restored.base.last.index : restored.entries.back().id.index) {
  CAIRN_ASSERT(options.origin != 0, "the origin must not be 0");
  clock_.Applied(restored.base.time);
  peers_.Restored(restored);
}

Replica::~Replica() = default;

// ---- Clients ----

void Replica::Propose(Payload command, ProposeDone done, Flow flow) {
  if (IsRejecting()) return clients_.proposals.Reject(std::move(done), RejectionReason());
  if (LeaderlessForLong()) {
    return clients_.proposals.Reject(std::move(done), MakeRaftError(RaftError::kNoLeader, "no leader"));
  }
  if (command.size() > options_.max_payload_bytes) {
    return clients_.proposals.Reject(
        std::move(done),
        MakeRaftError(RaftError::kTooLarge, fmt::format("a command of {} bytes; the limit is {}",
                                                        command.size(), options_.max_payload_bytes)));
  }
  const Priority priority = options_.priority_of(command.bytes());
  // A follower's backlog is no reason to reject: the leader decides on admission.
  if (priority == Priority::kOrdinary && leader_ == self_ && TooFarBehind() && !admission_.IsQuiet(flow)) {
    return clients_.proposals.Reject(std::move(done), MakeRaftError(RaftError::kOverloaded, kTooFarBehind));
  }
  const std::size_t cost = admission_.Arrived(priority, flow, command);
  clients_.proposals.Add(std::move(command), std::move(done), request_tick_ + timeout_ticks_,
                         {.priority = priority, .flow = flow, .cost = cost});
}

void Replica::ReadBarrier(ReadDone done) {
  if (IsRejecting()) return clients_.reads.Reject(std::move(done), RejectionReason());
  if (LeaderlessForLong()) {
    return clients_.reads.Reject(std::move(done), MakeRaftError(RaftError::kNoLeader, "no leader"));
  }
  clients_.reads.Add(std::move(done), request_tick_ + timeout_ticks_);
}

void Replica::CallLeader(std::string request, CallDone done) {
  if (IsRejecting()) return clients_.calls.Reject(std::move(done), RejectionReason());
  if (LeaderlessForLong()) {
    return clients_.calls.Reject(std::move(done), MakeRaftError(RaftError::kNoLeader, "no leader"));
  }
  clients_.calls.Add(std::move(request), std::move(done), request_tick_ + timeout_ticks_);
}

void Replica::TransferLeadership(std::optional<NodeId> to, TransferDone done) {
  if (IsRejecting()) return clients_.transfers.Reject(std::move(done), RejectionReason());
  Serve(/*is_leaving=*/true);
  absl::StatusOr<NodeId> successor = transfer_.TransferTo(to);
  if (!successor.ok() || *successor == self_) {
    return clients_.transfers.Reject(std::move(done), std::move(successor).status());
  }
  clients_.transfers.Add(*successor, request_tick_ + transfer_.duration_ticks(), std::move(done));
}

void Replica::ChangeMembership(MembershipChange change, ProposeDone done) {
  if (IsRejecting()) return clients_.proposals.Reject(std::move(done), RejectionReason());
  clients_.changes.Add({.change = std::move(change), .done = std::move(done)});
}

void Replica::PeersChanged() {
  if (failure_.ok()) peers_.Refresh(core_.status().config);
}

absl::Status Replica::RejectionReason() const {
  if (failure_.ok()) return MakeRaftError(RaftError::kStopped, "this member is shutting down");
  return MakeRaftError(RaftError::kStopped, fmt::format("this member has failed: {}", MessageOf(failure_)));
}

bool Replica::LeaderlessForLong() const { return !leader_ && tick_ - leaderless_since_ >= hold_ticks_; }

// ---- Events ----

void Replica::Tick() {
  if (!failure_.ok()) return;
  ++tick_;
  core_.Tick();
  if (hasty_ticks_ > 0) MaybeHastenFirstElection();
  transfer_.TimeCommit(log_end_, tick_);
  transfer_.CheckDisk(log_.waits_since(), tick_);
  if (!ReportCongestion() || tick_ % kCongestedTimeoutFactor == 0)
    clients_.Tick(++request_tick_, election_ticks_, leader_, metrics_);
  // A proposal sent just before its deadline would time out and still commit: wasted work, and an unknown
  // outcome instead of a rejection. Under sustained overload, every dequeued proposal would be that old.
  if (leader_) clients_.proposals.RejectExpiringBy(request_tick_ + timeout_ticks_ / 3);
  if (LeaderlessForLong()) clients_.FailWithoutLeader();
  clients_.committed.Tick(ports_.machine.progress(), request_tick_, timeout_ticks_);
  backlog_.Tick(log_end_, tick_);
  TickSnapshots();
  SetThrottle();
  ReleaseLog();
}

// A new cluster has no leader to wait for. The wait also gives a founder that has data the time to object,
// so it is cut short only once all have completed a handshake. One member campaigns, so that the votes do not
// split. It does so for several ticks, since a stream that has just been made may drop a message.
void Replica::MaybeHastenFirstElection() {
  const std::vector<NodeId> founders = core_.config().All();
  if (core_.term() != Term{} || founders.empty() || std::ranges::min(founders) != self_) hasty_ticks_ = 0;
  const auto is_present = [this](NodeId id) { return id == self_ || ports_.peers.LinkTo(id).connected; };
  if (hasty_ticks_ == 0 || !std::ranges::all_of(founders, is_present)) return;
  --hasty_ticks_;
  for (std::uint64_t tick = 0; tick < election_ticks_ && core_.term() == Term{}; ++tick) core_.Tick();
}

bool Replica::ReportCongestion() {
  bool any = false;
  const auto check = [&](NodeId peer) {
    if (peer == self_ || !ports_.peers.LinkTo(peer).congested) return;
    core_.LinkCongested(peer);
    any = true;
  };
  if (core_.is_leader()) {
    std::ranges::for_each(core_.config().All(), check);
    return any && !QuorumAgrees(core_.config(), [this](NodeId id) {
             const PeerPort::Link link = ports_.peers.LinkTo(id);
             return id == self_ || (link.budget && !link.congested);
           });
  }
  if (const std::optional<NodeId> leader = core_.leader()) check(*leader);
  return any;
}

int Replica::deferrable_ticks() const {
  const bool work_awaits_tick = throttle_.active() || admission_.IsPaused(request_tick_) ||
                                clients_.reads.awaits_retry() || !snapshots_.idle() || !served_.idle();
  if (IsRejecting() || work_awaits_tick) return 0;
  const bool idle = tick_ - busy_tick_ >= kTicksUntilIdle;
  return std::min(core_.deferrable_ticks(), idle ? kMaxDeferredTicks : kMaxDeferredBusyTicks);
}

void Replica::SetThrottle() {
  const bool follower_lags =
      retention_.UpdateFollowerLag(core_.is_leader() ? core_.status().peers : std::vector<PeerStatus>{});
  if (follower_lags) CAIRN_PROBE("replica_throttled_for_a_follower");
  const bool wanted = follower_lags || (core_.is_leader() && ports_.machine.has_compaction_backlog());
  throttle_.Tick(wanted);
  metrics_.throttled.store(wanted ? 1 : 0, std::memory_order_relaxed);
}

void Replica::TickSnapshots() {
  if (retention_.ShouldFlush(tick_, ports_.machine.unflushed_bytes())) {
    retention_.FlushStarted();
    metrics_.snapshot_points.fetch_add(1, std::memory_order_relaxed);
    ports_.apply.StartFlush();
  }
  if (snapshots_.idle()) return;
  if (core_.is_leader()) {
    snapshots_.Tick(core_.status().peers, core_.term(), ports_.machine.flushed().index, tick_);
  } else {
    snapshots_.Stop();
  }
}

void Replica::ReleaseLog() {
  const std::optional<Index> to = retention_.Release();
  if (!to) return;
  ports_.log.ReleaseUpTo(*to);
  core_.CompactLog(*to);
}

void Replica::OnLogPersisted(WriteNumber number) {
  if (!failure_.ok()) return;
  LogQueue::Done done = log_.Persisted(number, tick_);
  if (done.core_write) core_.LogPersisted(*done.core_write);
  if (done.installed) InstalledAndReset(*done.installed);
  std::ranges::move(done.released, std::back_inserter(released_));
}

void Replica::OnApplied(Index index) {
  if (!failure_.ok()) return;
  backlog_.Applied(index, tick_);
  clients_.committed.Applied(index, request_tick_);
  clock_.Applied(backlog_.applied_time());
  core_.Applied(backlog_.applied());
  retention_.Applied(backlog_.applied());
  clients_.reads.Applied(backlog_.applied());
}

void Replica::OnInstalled(SnapshotMeta meta) {
  if (!failure_.ok()) return;
  // Crash safety requires this order: make the new state durable, reset the log, then acknowledge.
  log_.Reset(std::move(meta), tick_);
}

void Replica::InstalledAndReset(const SnapshotMeta& meta) {
  backlog_.Reset(meta.last.index);
  log_end_ = meta.last.index;
  ++log_changes_;
  clock_.Applied(meta.time);
  retention_.Reset(meta.last.index, tick_);
  core_.SnapshotInstalled(meta.last.index);
  if (options_.lineage != nullptr) options_.lineage->Installed(meta.last);
  peers_.Installed({.config = meta.config, .context = {}});
  clients_.reads.Applied(meta.last.index);
  metrics_.snapshots_installed.fetch_add(1, std::memory_order_relaxed);
}

void Replica::OnFlushed(EntryId flushed) {
  if (!failure_.ok()) return;
  retention_.Flushed(flushed.index, tick_);
  ReleaseLog();
}

void Replica::OnPeerMessages(NodeId from, std::vector<PeerMessage> messages) {
  if (!failure_.ok()) return;
  if (leader_ == self_) served_.Heard(from);
  for (PeerMessage& message : messages) HandlePeerMessage(from, std::move(message));
}

void Replica::HandlePeerMessage(NodeId from, PeerMessage message) {
  if (auto* raft_message = std::get_if<RaftMessage>(&message)) {
    if (IsBarredCandidacy(*raft_message) || IsOfAnotherHistory(from, *raft_message)) return;
    if (!MayStep(*raft_message)) {
      metrics_.peer_messages_dropped.fetch_add(1, std::memory_order_relaxed);
      return;
    }
    // The leader repeats entries only if it lacks their acknowledgement.
    const auto* append = std::get_if<AppendRequest>(&raft_message->body);
    if (append != nullptr && append->previous.index < acknowledged_.index) acknowledged_ = {};
    core_.Step(from, std::move(*raft_message));
  } else if (auto* forwarded = std::get_if<ForwardedProposals>(&message)) {
    admission_.Forwarded(from, std::move(*forwarded), request_tick_);
  } else if (auto* rejected = std::get_if<ForwardRejected>(&message)) {
    admission_.Rejected(*rejected, from == leader_, request_tick_);
  } else {
    calls_.Receive(from, std::get<LeaderCalls>(std::move(message)));
  }
}

bool Replica::IsBarredCandidacy(const RaftMessage& message) const {
  const auto* request = std::get_if<VoteRequest>(&message.body);
  return request != nullptr && options_.lineage != nullptr && !options_.lineage->MayElect(*request);
}

// The handshake compares histories, but they can split while a stream is open. A leader of an earlier term
// may conflict for ordinary reasons, and the core has to tell it the current term.
bool Replica::IsOfAnotherHistory(NodeId from, const RaftMessage& message) {
  if (options_.lineage == nullptr || message.term < core_.term()) return false;
  const auto* append = std::get_if<AppendRequest>(&message.body);
  if (append == nullptr && !std::holds_alternative<HeartbeatRequest>(message.body)) return false;
  const bool foreign = options_.lineage->IsForeignLeader(from, message.term, append);
  if (foreign && core_.leader() == from) core_.ForgetLeader();
  return foreign;
}

bool Replica::Advances(const AppendRequest& append) const {
  const CoreStatus status = core_.status();
  const Index last = Advance(append.previous.index, append.entries.size());
  return append.previous.index <= status.last.index &&
         (last > status.last.index || std::min(append.commit, last) > status.commit);
}

bool Replica::MayStep(const RaftMessage& message) const {
  // Snapshots arrive with their data through OnSnapshotReceived(). A bare message has nothing to install.
  if (std::holds_alternative<InstallSnapshot>(message.body)) return false;
  const auto* append = std::get_if<AppendRequest>(&message.body);
  if (append == nullptr) return true;
  // A follower with a lagging applier or disk drops entries, which fills the leader's in-flight window and
  // bounds memory. Heartbeats and votes pass. With a stalled disk, appends that bring nothing new are dropped
  // too: their responses would wait for the disk and accumulate with each heartbeat. The others let it serve
  // until that window is full.
  const bool lost =
      (!append->entries.empty() && TooFarBehind()) || (transfer_.disk_stalled() && !Advances(*append));
  if (lost) CAIRN_PROBE("replica_append_dropped_for_backlog");
  return !lost;
}

void Replica::OnPeerUnreachable(NodeId peer) {
  if (!failure_.ok()) return;
  core_.PeerUnreachable(peer);
  acknowledged_ = {};  // The leader will probe, and waits for the response.
  // Forwarded proposals may have been lost with the connection. Those that arrived will commit soon.
  clients_.proposals.ConnectionLost(peer, request_tick_ + 4 * election_ticks_);
}

void Replica::OnStreamBroken(NodeId peer) {
  if (failure_.ok()) core_.StreamBroken(peer);
}

void Replica::OnSnapshotSent(NodeId to, std::optional<Index> index) {
  if (!failure_.ok()) return;
  snapshots_.Ended(to, index ? OutgoingSnapshots::Outcome::kReceived : OutgoingSnapshots::Outcome::kFailed,
                   tick_);
  core_.SnapshotSent(to, index);
}

void Replica::OnSnapshotReceived(NodeId from, Term term, std::unique_ptr<SnapshotSink> sink) {
  if (!failure_.ok()) return ports_.apply.Discard(std::move(sink));
  RaftMessage message{.term = term, .body = InstallSnapshot{.meta = sink->meta()}};
  received_.Add(std::move(sink));
  core_.Step(from, std::move(message));
}

void Replica::OnFatal(absl::Status status) {
  if (!failure_.ok()) return;
  CAIRN_ASSERT(!status.ok(), "a failure without a reason");
  failure_ = std::move(status);
  Abandon();
}

// ---- A turn ----

void Replica::Run(MonotonicTime now) {
  now_ = now;
  if (failure_.ok()) {
    UpdateLeader(now);
    Send(std::exchange(released_, {}));
    ProposeWaiting(now);
    ChangeMembershipNow(now);
    StartReadRound();
    sent_ |= calls_.SendCalls(leader_, term_);
    Serve(/*is_leaving=*/false);
    while (core_.HasOutput()) ProcessOutput(core_.TakeOutput());
    // A sink's destructor closes a store and deletes files, which must not block this thread.
    for (auto& sink : received_.TakeRejected()) ports_.apply.Discard(std::move(sink));
    UpdateLeader(now);
    sent_ |= calls_.SendResponses();
    if (std::exchange(sent_, false)) ports_.peers.Flush();
    NoteIdleness();
  }
  UpdateMetrics();
  clients_.DeliverResponses(metrics_);
}

void Replica::NoteIdleness() {
  const bool all_applied = backlog_.applied() == log_end_;
  if (!all_applied || !clients_.empty() || log_.waits_since() || !snapshots_.idle()) busy_tick_ = tick_;
}

void Replica::UpdateLeader(MonotonicTime now) {
  const std::optional<NodeId> leader = core_.leader();
  const Term term = core_.term();
  if (leader == leader_ && term == term_) return;
  if (leader) {
    metrics_.leader_changes.fetch_add(1, std::memory_order_relaxed);
    if (leader == self_) clock_.StartLeading(core_.status().time, now);
    clients_.transfers.LeaderIs(*leader);
    clients_.reads.Retry();
    // Their results would be as old as the election.
    clients_.calls.FailAll(MakeRaftError(RaftError::kLost, "the leader changed"));
  }
  admission_.NewLeader();
  served_.NewLeader();
  if (!leader && leader_) leaderless_since_ = tick_;
  leader_ = leader;
  term_ = term;
}

void Replica::ProposeWaiting(MonotonicTime now) {
  sent_ |= admission_.Admit({.now = now,
                             .tick = request_tick_,
                             .committed = backlog_.committed(),
                             .applied = backlog_.applied(),
                             .log_end = log_end_,
                             .budget = throttle_.Budget(backlog_.EntryBudget(log_end_)),
                             .too_far_behind = TooFarBehind(),
                             .log_is_slow = log_is_slow_});
}

void Replica::ChangeMembershipNow(MonotonicTime now) {
  for (auto& [change, done] : clients_.changes.TakeReady(core_, request_tick_)) {
    const ProposalId id = clients_.proposals.next_id();
    absl::Status status = core_.ChangeMembership(id, change, clock_.TimeForProposal(now));
    if (status.ok()) {
      clients_.proposals.AddSent(core_.term(), std::move(done), request_tick_ + timeout_ticks_);
    } else {
      clients_.proposals.Reject(std::move(done), std::move(status));
    }
  }
}

void Replica::Serve(bool is_leaving) {
  if (term_ != core_.term()) return;  // The service has yet to be reset.
  served_.Serve({.now = now_,
                 .tick = tick_,
                 .deadline = request_tick_ + timeout_ticks_,
                 .log_is_full = TooFarBehind(),
                 .is_leaving = is_leaving});
}

void Replica::StartReadRound() {
  if (!leader_) return;
  if (const std::optional<ReadToken> token = clients_.reads.StartRound(request_tick_)) {
    metrics_.read_indexes.fetch_add(1, std::memory_order_relaxed);
    core_.ReadIndex(*token);
  }
}

// ---- Core output ----

void Replica::ProcessOutput(Output output) {
  if (ports_.observe_output) ports_.observe_output(core_, output);
  // First, so that the write below records it.
  if (!output.committed.empty()) ports_.log.SetCommitted(output.committed.back().id);
  if (output.install) Install(*output.install);  // 1.
  if (output.write) {                            // 2.
    StartWrite(*output.write, output.hard_state, std::move(output.entries));
  }
  Send(std::move(output.send_now));  // 3.
  if (output.sync_point) {           // 4.
    Send(log_.HoldUntil(*output.sync_point, std::move(output.send_after_sync)));
  }
  if (!output.committed.empty()) Apply(std::move(output.committed));  // 5.
  for (const ReadReady& ready : output.reads) {                       // 6.
    if (served_.Ready(ready)) continue;
    clients_.reads.Ready(ready, backlog_.applied());
  }
  for (const SnapshotNeeded& needed : output.snapshots_needed) {  // 7.
    snapshots_.Request(needed.to, core_.term(), ports_.machine.flushed().index, tick_);
  }
}

void Replica::Install(const SnapshotMeta& meta) {
  std::unique_ptr<SnapshotSink> sink = received_.Take(meta);
  CAIRN_ASSERT(sink != nullptr, "asked to install index={}, which was not received", meta.last.index);
  // This member will never see the entries that the snapshot covers.
  clients_.proposals.Skipped(meta.last);
  ports_.apply.Install(std::move(sink));
}

void Replica::StartWrite(WriteNumber write, std::optional<HardState> hard_state, std::vector<Entry> entries) {
  std::size_t bytes = 0;
  for (const Entry& entry : entries) {
    bytes += entry.payload.size();
    if (entry.kind != EntryKind::kMembership) continue;
    // A configuration takes effect when appended (Raft §6), so new members must be connected now.
    if (auto membership = DecodeMembership(entry.payload.bytes()); membership.ok())
      peers_.Appended(entry.id.index, *membership);
  }
  if (!entries.empty()) log_end_ = entries.back().id.index;
  ++log_changes_;
  if (options_.lineage != nullptr) options_.lineage->Appended(entries);
  throttle_.Consume(bytes);
  log_.Write(write, hard_state, std::move(entries), tick_);
}

void Replica::Send(std::vector<Envelope> envelopes) {
  for (Envelope& envelope : envelopes) {
    if (envelope.to == self_) {
      core_.Step(self_, std::move(envelope.message));
      continue;
    }
    if (IsBarredCandidacy(envelope.message)) continue;
    if (auto* append = std::get_if<AppendRequest>(&envelope.message.body);
        append != nullptr && options_.lineage != nullptr)
      append->previous_nonce = options_.lineage->NonceOf(append->previous.term);
    sent_ |= !RepeatsAcknowledgement(envelope.message);
    ports_.peers.Send(envelope.to, std::move(envelope.message));
  }
}

// Detects the response to an append that only carried the commit index. It must be sent in case the previous
// one was lost, but can wait for the next frame, which at the latest is a heartbeat's response.
bool Replica::RepeatsAcknowledgement(const RaftMessage& message) {
  const auto* reply = std::get_if<AppendReply>(&message.body);
  if (reply == nullptr || !reply->accepted) return false;
  const EntryId acknowledged{.term = message.term, .index = reply->match};
  return std::exchange(acknowledged_, acknowledged) == acknowledged;
}

void Replica::Apply(std::vector<Entry> committed) {
  if (options_.lineage != nullptr) options_.lineage->Committed(committed);
  std::vector<ApplyItem> items;
  items.reserve(committed.size());
  std::size_t bytes = 0;
  Index last = backlog_.committed();
  ClusterTime time;
  for (Entry& entry : committed) {
    CAIRN_ASSERT(entry.id.index == Next(last), "committed={} after={}", entry.id.index, last);
    last = entry.id.index;
    bytes += entry.payload.size();
    time = entry.time;
    retention_.Committed(entry);
    if (entry.kind == EntryKind::kMembership) {
      if (auto membership = DecodeMembership(entry.payload.bytes()); membership.ok()) {
        peers_.Committed(entry.id.index, *membership);
      }
    }
    ProposeDone done = clients_.proposals.Committed(entry.id, entry.proposal);
    items.push_back({.entry = std::move(entry), .done = std::move(done)});
  }
  backlog_.Submitted(last, time, bytes, tick_);
  clients_.committed.Track(items, request_tick_);
  ports_.apply.Apply(std::move(items));
}

// ---- Stopping ----

void Replica::BeginStop() {
  if (IsRejecting()) return;
  stopping_ = true;
  Serve(/*is_leaving=*/true);
  transfer_.BeginStop(tick_);
}

bool Replica::drained() const {
  if (!failure_.ok()) return true;
  return !transfer_.transferring(tick_) && clients_.empty() && backlog_.empty();
}

void Replica::Abandon() {
  stopping_ = true;
  clients_.FailAll(RejectionReason());
  clients_.DeliverResponses(metrics_);
}

// ---- Status and metrics ----

GroupStatus Replica::Describe() const {
  CoreStatus status = core_.status();
  std::vector<NodeId> lost_acknowledged;
  std::vector<FollowerStatus> followers;
  for (const PeerStatus& peer : status.peers) {
    if (peer.lost_acknowledged) lost_acknowledged.push_back(peer.id);
    followers.push_back({.id = peer.id, .match = peer.match, .active = peer.recently_active});
  }
  return {.self = self_,
          .cluster = options_.cluster,
          .term = status.term,
          .leader = status.leader,
          .commit = std::max(status.commit, backlog_.committed()),
          .applied = backlog_.applied(),
          .last = status.last.index,
          .config = std::move(status.config),
          .pending_proposals = clients_.proposals.count(),
          .leader_changes = metrics_.leader_changes.load(std::memory_order_relaxed),
          .lost_acknowledged = std::move(lost_acknowledged),
          .followers = std::move(followers),
          .disk_stalled = transfer_.disk_stalled(),
          .last_term = status.last.term,
          .durable = status.durable,
          .log_waits_since = log_.waits_since(),
          .flush_overdue = retention_.FlushLags()};
}

void Replica::UpdateMetrics() {
  const auto set = [](ReplicaMetrics::Counter& gauge, std::uint64_t value) {
    gauge.store(value, std::memory_order_relaxed);
  };
  set(metrics_.proposals_committed, backlog_.committed().value());
  set(metrics_.proposals_applied, backlog_.applied().value());
  set(metrics_.commits_contradicting, clients_.proposals.contradictions());
  set(metrics_.proposals_pending, clients_.proposals.count());
  set(metrics_.has_leader, leader_.has_value() ? 1 : 0);
  set(metrics_.is_leader, leader_ == self_ ? 1 : 0);
}

}  // namespace cairn::raft
