#include "raft/replica/runtime/runtime.h"

#include <fmt/format.h>

#include <atomic>
#include <utility>

#include "raft/base/assert.h"
#include "raft/base/status.h"
#include "raft/replica/replica.h"
#include "raft/replica/runtime/apply_worker.h"
#include "raft/replica/runtime/inbox.h"
#include "raft/replica/runtime/log_worker.h"
#include "raft/replica/runtime/node_clock.h"
#include "raft/thread/thread.h"

namespace cairn::raft {
namespace {

MonotonicTime ToMonotonic(NodeClock::Time time) {
  return MonotonicTime{static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(time.time_since_epoch()).count())};
}

absl::Status Stopped() { return MakeRaftError(RaftError::kStopped, "this member has stopped"); }

absl::Status Overloaded() {
  return MakeRaftError(RaftError::kOverloaded, "too many requests wait for the replica");
}

GroupStatus InitialStatus(const ReplicaOptions& options, const RestoredState& restored) {
  return {.self = options.core.self,
          .cluster = options.cluster,
          .term = restored.hard_state.term,
          .leader = std::nullopt,
          .commit = restored.applied,
          .applied = restored.applied,
          .last = restored.entries.empty() ? restored.base.last.index : restored.entries.back().id.index,
          .config = restored.base.config,
          .pending_proposals = 0,
          .leader_changes = 0,
          .lost_acknowledged = {},
          .last_term = restored.entries.empty() ? restored.base.last.term : restored.entries.back().id.term};
}

}  // namespace

struct ReplicaRuntime::State final : TurnRunner {
  State(const ReplicaOptions& replica_options, RestoredState restored_state,
        std::unique_ptr<SegmentedLog> log, StateMachine& state_machine, PeersOf peers_of_members,
        FatalCallback fatal, std::shared_ptr<const NodeClock> node_clock)
      : options(replica_options),
        clock(std::move(node_clock)),
        machine(state_machine),
        on_fatal(std::move(fatal)),
        inbox({.proposal_bytes = options.max_pending_bytes,
               .requests = options.max_pending_proposals,
               .peer_bytes = options.max_inbox_peer_bytes,
               .priority_of = options.priority_of},
              this),
        log_worker(std::move(log), metrics),
        apply_worker(machine, metrics),
        published(InitialStatus(options, restored_state)),
        published_term(restored_state.hard_state.term),
        restored(std::move(restored_state)),
        peers_of(std::move(peers_of_members)) {}

  void Loop();  // The replica's thread.
  void MaybeTakeTurn() override;

  // Called only within a turn, on the replica thread or inline.
  void Deliver(Inbox::Batch batch);
  void Deliver(event::LogPersisted& e) {
    replica->SetLogIsSlow(log_worker.is_slow());
    replica->OnLogPersisted(e.number);
  }
  void Deliver(event::Applied& e) { replica->OnApplied(e.index); }
  void Deliver(event::Installed& e) { replica->OnInstalled(std::move(e.meta)); }
  void Deliver(event::Flushed& e) { replica->OnFlushed(e.flushed); }
  void Deliver(event::PeerMessages& e) { replica->OnPeerMessages(e.from, std::move(e.messages)); }
  void Deliver(event::PeerUnreachable& e) { replica->OnPeerUnreachable(e.peer); }
  void Deliver(event::StreamBroken& e) { replica->OnStreamBroken(e.peer); }
  void Deliver(event::SnapshotSent& e) { replica->OnSnapshotSent(e.to, e.index); }
  void Deliver(event::SnapshotArrived& e) { replica->OnSnapshotReceived(e.from, e.term, std::move(e.sink)); }
  void Deliver(event::Fatal& e) { replica->OnFatal(std::move(e.status)); }
  void Deliver(event::TransferLeadership& e) { replica->TransferLeadership(e.to, std::move(e.done)); }
  void Deliver(event::ChangeMembership& e) {
    replica->ChangeMembership(std::move(e.change), std::move(e.done));
  }
  void Deliver(event::CallLeader& e) { replica->CallLeader(std::move(e.request), std::move(e.done)); }
  void Deliver(event::PeersChanged& /*e*/) { replica->PeersChanged(); }
  void Deliver(event::ReadCommitted& e) { e.done(replica->core().CommittedEntries(e.from, e.max_bytes)); }
  void Deliver(event::WakeUp& /*e*/) {}
  void Deliver(event::BeginStop& e);
  void Tick();
  void RunDeferredTicks();
  [[nodiscard]] NodeClock::Time NextTurn() const;
  [[nodiscard]] int DeferrableTicks() const {
    return stop_by || apply_worker.needs_ticks() ? 0 : replica->deferrable_ticks();
  }
  // kOnChange publishes only if the term, the leader or the log changed. Other fields may lag by a few ticks.
  enum class Publishing : std::uint8_t { kOnChange, kAlways };
  void Publish(Publishing when);
  void ReportFailure();
  [[nodiscard]] bool Finished(NodeClock::Time now) const;
  // Fails the requests left in a closed inbox.
  void Reject(Inbox::Batch batch);
  // Any thread. Rejects the proposals in `messages`, so that their sender knows they are in no log and can
  // retry them.
  void RejectForwards(NodeId from, const std::vector<PeerMessage>& messages);

  const ReplicaOptions options;
  const std::shared_ptr<const NodeClock> clock;
  StateMachine& machine;
  FatalCallback on_fatal;  // Replica thread only; empty once called.
  ReplicaMetrics metrics;
  Inbox inbox;
  LogWorker log_worker;
  ApplyWorker apply_worker;

  mutable absl::Mutex mutex;
  GroupStatus published ABSL_GUARDED_BY(mutex);
  // Lock-free copies of fields of `published`.
  std::atomic<Term> published_term;
  std::atomic<NodeId> published_leader{NodeId{}};  // 0, which is no member's ID, while there is none.

  // Start() passes these to the replica before it starts the thread.
  RestoredState restored;
  PeersOf peers_of;

  // Accessed only within a turn, from Start() until the replica thread is joined.
  std::unique_ptr<Replica> replica;
  TickSchedule plan{clock->Now(), options.tick};
  NodeClock::Time sleeps_until;  // The replica thread, unless an event wakes it.
  ReplicaEvents* events = nullptr;
  std::optional<NodeClock::Time> stop_by;
  EntryId reported_flush;
  std::uint64_t published_log_changes = 0;

  Thread thread;
  std::atomic<bool> stopped{false};
  std::atomic<PeerPort*> peers{nullptr};  // Null before Start(). For RejectForwards() only.
};

// ---- The replica's thread ----

void ReplicaRuntime::State::Loop() {
  while (true) {
    const NodeClock::Time due = clock->ToMachineTime(plan.next());
    const NodeClock::Time wake_at = clock->ToMachineTime(sleeps_until = NextTurn());
    Inbox::Batch batch = inbox.Take(wake_at);
    RunDeferredTicks();
    Deliver(std::move(batch));
    const NodeClock::Time now = clock->Now();
    const bool tick = plan.TakeDue(now);
    if (tick) {
      const auto delay = (std::chrono::steady_clock::now() - due) / std::chrono::microseconds(1);
      metrics.timer_delay_micros += static_cast<std::uint64_t>(std::max<std::int64_t>(delay, 0));
      ++metrics.timer_wakeups;
      // As in etcd, each peer counts whose heartbeat is a whole interval late.
      if (std::chrono::microseconds(delay) > options.tick * options.core.heartbeat_ticks &&
          replica->core().is_leader()) {
        metrics.heartbeat_send_failures += replica->core().status().peers.size();
      }
      Tick();
    }
    replica->Run(ToMonotonic(now));
    Publish(tick ? Publishing::kAlways : Publishing::kOnChange);
    ReportFailure();
    if (Finished(now)) break;
    plan.Defer(tick ? DeferrableTicks() : std::min(plan.deferred(), DeferrableTicks()));
  }
  inbox.Close();
  replica->Abandon();
  Reject(inbox.Take({}));
  Publish(Publishing::kAlways);
}

// Ticks, failure reports and shutdown are left to the replica thread, which runs within one tick.
void ReplicaRuntime::State::MaybeTakeTurn() {
  std::optional<Inbox::Batch> batch = inbox.MaybeBeginTurn();
  if (!batch) return;
  RunDeferredTicks();
  Deliver(*std::move(batch));
  replica->Run(ToMonotonic(clock->Now()));
  Publish(Publishing::kOnChange);
  const bool oversleeps = replica->next_turn_at() && NextTurn() < sleeps_until;
  if (oversleeps || (plan.deferred() > 0 && plan.deferred() > DeferrableTicks())) inbox.Add(event::WakeUp{});
  inbox.EndTurn();
}

// When the replica thread must run without an event. A replica that has failed runs no turns.
NodeClock::Time ReplicaRuntime::State::NextTurn() const {
  const std::optional<MonotonicTime> held = replica->failure().ok() ? replica->next_turn_at() : std::nullopt;
  return held ? std::min(plan.next(), NodeClock::Time(std::chrono::milliseconds(held->value())))
              : plan.next();
}

// Before the turn's events, so that no timer that these start counts earlier time.
void ReplicaRuntime::State::RunDeferredTicks() {
  while (plan.deferred() > 0 && plan.TakeDeferred(clock->Now())) Tick();
}

void ReplicaRuntime::State::Deliver(Inbox::Batch batch) {
  for (Event& event : batch.events) {
    std::visit([this](auto& e) { Deliver(e); }, event);
  }
  for (Requests::Proposal& proposal : batch.proposals) {
    replica->Propose(std::move(proposal.command), std::move(proposal.done), proposal.flow);
  }
  for (ReadDone& done : batch.reads) replica->ReadBarrier(std::move(done));
  for (ProposeDone& done : batch.proposals_rejected) done(Overloaded());
  for (ReadDone& done : batch.reads_rejected) done(Overloaded());
}

void ReplicaRuntime::State::Deliver(event::BeginStop& e) {
  stop_by = e.deadline;
  if (e.transfer_leadership) replica->BeginStop();
}

void ReplicaRuntime::State::Tick() {
  replica->Tick();
  apply_worker.Tick();
  // The store flushes in the background without a completion callback, so poll it.
  const EntryId flushed = machine.flushed();
  if (flushed.index > reported_flush.index) {
    reported_flush = flushed;
    replica->OnFlushed(flushed);
  }
}

void ReplicaRuntime::State::Publish(Publishing when) {
  const Core& core = replica->core();
  const NodeId leader = core.leader().value_or(NodeId{});
  if (when == Publishing::kOnChange && core.term() == published_term.load(std::memory_order_relaxed) &&
      leader == published_leader.load(std::memory_order_relaxed) &&
      replica->log_changes() == published_log_changes)
    return;
  published_log_changes = replica->log_changes();
  published_term.store(core.term(), std::memory_order_relaxed);
  published_leader.store(leader, std::memory_order_relaxed);
  GroupStatus status = replica->Describe();
  metrics.is_learner.store(status.config.IsLearner(status.self) ? 1 : 0, std::memory_order_relaxed);
  const absl::MutexLock lock(&mutex);
  published = std::move(status);
}

void ReplicaRuntime::State::ReportFailure() {
  if (replica->failure().ok() || !on_fatal) return;
  FatalCallback callback = std::exchange(on_fatal, nullptr);
  callback(replica->failure());
}

bool ReplicaRuntime::State::Finished(NodeClock::Time now) const {
  return stop_by && (replica->drained() || now >= *stop_by);
}

void ReplicaRuntime::State::Reject(Inbox::Batch batch) {
  for (Requests::Proposal& proposal : batch.proposals) proposal.done(Stopped());
  for (ReadDone& done : batch.reads) done(Stopped());
  for (ProposeDone& done : batch.proposals_rejected) done(Stopped());
  for (ReadDone& done : batch.reads_rejected) done(Stopped());
  for (Event& event : batch.events) {
    if (auto* transfer = std::get_if<event::TransferLeadership>(&event)) transfer->done(Stopped());
    if (auto* change = std::get_if<event::ChangeMembership>(&event)) change->done(Stopped());
    if (auto* call = std::get_if<event::CallLeader>(&event)) call->done(Stopped());
    if (auto* read = std::get_if<event::ReadCommitted>(&event)) read->done({});
    if (auto* peer = std::get_if<event::PeerMessages>(&event)) RejectForwards(peer->from, peer->messages);
  }
}

void ReplicaRuntime::State::RejectForwards(NodeId from, const std::vector<PeerMessage>& messages) {
  PeerPort* const to = peers.load();
  if (to == nullptr) return;
  for (const PeerMessage& message : messages) {
    const auto* forwarded = std::get_if<ForwardedProposals>(&message);
    if (forwarded == nullptr) continue;
    ForwardRejected rejected{.term = forwarded->term, .proposals = {}, .overloaded = !stopped.load()};
    for (const auto& [id, payload] : forwarded->proposals) rejected.proposals.push_back(id);
    to->Send(from, std::move(rejected));
  }
  to->Flush();
}

// ---- Public interface ----

ReplicaRuntime::ReplicaRuntime(const ReplicaOptions& options, RestoredState restored,
                               std::unique_ptr<SegmentedLog> log, StateMachine& machine, PeersOf peers_of,
                               FatalCallback on_fatal, std::shared_ptr<const NodeClock> clock)
    : state_(std::make_unique<State>(options, std::move(restored), std::move(log), machine,
                                     std::move(peers_of), std::move(on_fatal), std::move(clock))) {}

ReplicaRuntime::~ReplicaRuntime() {
  Stop({.transfer_leadership = false, .timeout = std::chrono::milliseconds(0)});
}

void ReplicaRuntime::Start(PeerPort& peers) {
  State& state = *state_;
  CAIRN_ASSERT(state.replica == nullptr, "started twice");
  state.peers.store(&peers);
  state.reported_flush = state.machine.flushed();
  state.replica = std::make_unique<Replica>(
      state.options, state.restored,
      Replica::Ports{
          .log = state.log_worker, .apply = state.apply_worker, .peers = peers, .machine = state.machine},
      std::move(state.peers_of), state.metrics);
  state.restored = {};  // The core has the entries now.
  state.log_worker.Start(*this);
  state.apply_worker.Start(*this);
  state.thread = Thread("cairn-replica", [&state] { state.Loop(); });
}

void ReplicaRuntime::Stop(StopOptions options) {
  State& state = *state_;
  if (state.stopped.exchange(true)) return;
  if (!state.thread.started()) {
    state.inbox.Close();
    state.Reject(state.inbox.Take({}));
    return;
  }
  const auto timeout = options.transfer_leadership ? options.timeout : std::chrono::milliseconds(0);
  state.inbox.Add(event::BeginStop{.transfer_leadership = options.transfer_leadership,
                                   .deadline = state.clock->Now() + timeout});
  state.thread.Stop();
  // Drain both workers: committed entries must be applied, and submitted writes persisted.
  const absl::Status applied = state.apply_worker.Stop();
  const absl::Status written = state.log_worker.Stop();
  // The inbox is closed, so a failure during the drain must be reported here.
  const absl::Status& failure = written.ok() ? applied : written;
  if (!failure.ok() && state.on_fatal) std::exchange(state.on_fatal, nullptr)(failure);
}

const ReplicaMetrics& ReplicaRuntime::metrics() const { return state_->metrics; }

void ReplicaRuntime::Propose(Payload command, ProposeDone done) {
  Requests requests;
  requests.proposals.push_back({.command = std::move(command), .done = std::move(done)});
  Submit(std::move(requests));
}

void ReplicaRuntime::ReadBarrier(ReadDone done) {
  Requests requests;
  requests.reads.push_back(std::move(done));
  Submit(std::move(requests));
}

void ReplicaRuntime::CallLeader(std::string request, CallDone done) {
  Event call = event::CallLeader{.request = std::move(request), .done = std::move(done)};
  if (!state_->inbox.Add(std::move(call))) std::get<event::CallLeader>(call).done(Stopped());
}

void ReplicaRuntime::Submit(Requests requests) {
  if (state_->inbox.AddRequests(requests)) return;
  for (Requests::Proposal& proposal : requests.proposals) proposal.done(Stopped());
  for (ReadDone& read : requests.reads) read(Stopped());
}

void ReplicaRuntime::PeersChanged() { state_->inbox.Add(event::PeersChanged{}); }

Term ReplicaRuntime::term() const { return state_->published_term.load(std::memory_order_relaxed); }

std::optional<NodeId> ReplicaRuntime::leader() const {
  const NodeId leader = state_->published_leader.load(std::memory_order_relaxed);
  return leader == NodeId{} ? std::nullopt : std::optional(leader);
}

bool ReplicaRuntime::has_leader() const { return leader().has_value(); }

GroupStatus ReplicaRuntime::status() const {
  GroupStatus status;
  {
    const absl::MutexLock lock(&state_->mutex);
    status = state_->published;
  }
  const ReplicaMetrics& metrics = state_->metrics;
  status.pending_proposals = metrics.proposals_pending.load(std::memory_order_relaxed);
  status.applied = std::max(status.applied, Index{metrics.proposals_applied.load(std::memory_order_relaxed)});
  status.commit = std::max(
      {status.commit, status.applied, Index{metrics.proposals_committed.load(std::memory_order_relaxed)}});
  return status;
}

void ReplicaRuntime::TransferLeadership(std::optional<NodeId> to,
                                        absl::AnyInvocable<void(absl::Status)> done) {
  Event request = event::TransferLeadership{.to = to, .done = std::move(done)};
  if (!state_->inbox.Add(std::move(request))) std::get<event::TransferLeadership>(request).done(Stopped());
}

void ReplicaRuntime::ChangeMembership(MembershipChange change, ProposeDone done) {
  Event request = event::ChangeMembership{.change = std::move(change), .done = std::move(done)};
  if (!state_->inbox.Add(std::move(request))) std::get<event::ChangeMembership>(request).done(Stopped());
}

void ReplicaRuntime::ReadCommitted(Index from, std::size_t max_bytes,
                                   absl::AnyInvocable<void(std::vector<Entry>)> done) {
  Event request = event::ReadCommitted{.from = from, .max_bytes = max_bytes, .done = std::move(done)};
  if (!state_->inbox.Add(std::move(request))) std::get<event::ReadCommitted>(request).done({});
}

// ---- Port events ----

void ReplicaRuntime::OnLogPersisted(WriteNumber number) {
  InlineExecutor executor;
  state_->inbox.Add(event::LogPersisted{.number = number});
}

void ReplicaRuntime::OnApplied(Index index) {
  std::optional<InlineExecutor> executor;
  if (!InlineExecutor::ExistsOnThisThread()) executor.emplace();
  state_->inbox.Add(event::Applied{.index = index});
}

void ReplicaRuntime::OnInstalled(SnapshotMeta meta) {
  state_->inbox.Add(event::Installed{.meta = std::move(meta)});
}

void ReplicaRuntime::OnFlushed(EntryId flushed) { state_->inbox.Add(event::Flushed{.flushed = flushed}); }

void ReplicaRuntime::OnPeerMessages(NodeId from, std::vector<PeerMessage> messages) {
  if (!state_->inbox.AddPeerMessages(from, messages)) {
    state_->metrics.peer_messages_dropped.fetch_add(messages.size(), std::memory_order_relaxed);
    state_->RejectForwards(from, messages);
  }
}

void ReplicaRuntime::OnPeerUnreachable(NodeId peer) {
  state_->inbox.Add(event::PeerUnreachable{.peer = peer});
}

void ReplicaRuntime::OnStreamBroken(NodeId peer) { state_->inbox.Add(event::StreamBroken{.peer = peer}); }

void ReplicaRuntime::OnSnapshotSent(NodeId to, std::optional<Index> index) {
  state_->inbox.Add(event::SnapshotSent{.to = to, .index = index});
}

void ReplicaRuntime::OnSnapshotReceived(NodeId from, Term term, std::unique_ptr<SnapshotSink> sink) {
  state_->inbox.Add(event::SnapshotArrived{.from = from, .term = term, .sink = std::move(sink)});
}

void ReplicaRuntime::OnFatal(absl::Status status) {
  state_->inbox.Add(event::Fatal{.status = std::move(status)});
}

}  // namespace cairn::raft
