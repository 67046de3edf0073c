#include "tests/sim/sim_process.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "cairn/command.pb.h"
#include "kv/apply/command_keys.h"
#include "kv/apply/command_table.h"
#include "kv/apply/kv_result.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::sim {
namespace {

using raft::Index;
using raft::NodeId;
using raft::Replica;
using std::chrono::steady_clock;

constexpr SimClock::Micros kTick = 10'000;
constexpr SimClock::Micros kServeEvery = 100'000;
// A stalled thread looks again now and then: the fault may be repaired before its time.
constexpr SimClock::Micros kStallPollInterval = 10'000;
// As in LogWorker.
constexpr SimClock::Micros kLogIdlePause = 20'000;
constexpr SimClock::Micros kCommitSyncPause = 1'200'000;
// For a planned end.
constexpr SimClock::Micros kShutdownTimeout = 2'000'000;
// Entries between two looks at everything that the state has.
constexpr std::uint64_t kCheckEvery = 500;

steady_clock::time_point TimePoint(SimClock::Micros micros) {
  return steady_clock::time_point(std::chrono::microseconds(micros));
}

kv::MemberInfo SelfInfo(NodeId id, raft::Incarnation incarnation, const MemberOptions& options) {
  kv::MemberInfo self;
  self.id = id;
  self.name = options.name.empty() ? fmt::format("m{}", id) : options.name;
  self.client_urls = {fmt::format("http://m{}:2379", id)};
  self.peer_urls = {options.name.empty() ? fmt::format("http://m{}:2380", id) : options.peer_url};
  self.incarnation = incarnation;
  return self;
}

}  // namespace

SimClock::Micros Conditions::LocalTime(SimClock::Micros now) const {
  const auto since = static_cast<std::int64_t>(now - drift_since);
  // An hour after the start of the machine: clocks do not begin at 0.
  return static_cast<SimClock::Micros>(static_cast<std::int64_t>(now) + 3'600'000'000 + clock_offset +
                                       since * drift_ppm / 1'000'000);
}

SimProcess::SimProcess(NodeId id, std::uint64_t start, const MemberOptions& options,
                       const SimEnvironment& env, const Conditions& conditions, MemberFiles& files,
                       const raft::RestoredState& restored, std::unique_ptr<raft::SegmentedLog> log,
                       std::unique_ptr<kv::KvDatabase> database)
    : id_(id),
      start_(start),
      options_(options),
      info_(SelfInfo(id, files.incarnation, options)),
      env_(env),
      conditions_(conditions),
      log_(std::move(log)),
      database_(std::move(database)),
      peer_port_(id, files, *database_, raft::RunId{id.value() * 1'000'000 + start}, restored),
      member_changes_(*this, [this] { return database_->members(); }, {.max_learners = 1}),
      lease_promises_(*this, std::bind_front(&SimProcess::RenewInLog, this),
                      [this] { return TimePoint(local_now()); }),
      publisher_(*this, *this,
                 {.members = [this] { return database_->members(); },
                  .version = [this] { return database_->cluster_version(); }},
                 info_),
      repair_service_(
          {.cluster = raft::ClusterId{1},
           .self = id,
           .group = *this,
           .database = *database_,
           .corruption_state = corruption_state_,
           .seen_incarnation = [](NodeId peer) { return raft::Incarnation{peer.value()}; },
           .read_committed = [this](Index from, std::size_t max_bytes,
                                    auto done) { done(replica_->core().CommittedEntries(from, max_bytes)); },
           .chunk_bytes = 64 << 10,
           .lineage = &peer_port_.lineage()}) {
  kv::HubOptions watch = options.watch;
  watch.seed = env.rng.Next();
  // The hub adds up to a tenth, drawn in the order of its streams' addresses. Serve() gives it whole seconds,
  // so the interval is always 5 s and a seed repeats.
  watch.progress_interval = std::chrono::milliseconds(4500);
  kv::MemberIdentity identity{
      .cluster_id = 1,
      .member_id = id.value(),
      .raft_term = [this] { return replica_ == nullptr ? 0 : replica_->core().term().value(); },
      .leader_id =
          [this] {
            return replica_ == nullptr ? 0 : replica_->core().leader().value_or(raft::NodeId{}).value();
          }};
  hub_ = kv::Hub::Create(database_->reader(), std::move(identity), watch);
  database_->SetFeed(hub_.get());
}

SimProcess::~SimProcess() {
  if (replica_ != nullptr) env_.oracle.Stopped(id_, replica_->core());
  streams_.clear();
  replica_.reset();
}

void SimProcess::Begin(const raft::RestoredState& restored) {
  reported_flush_ = database_->state_machine().flushed();
  checked_at_ = reported_flush_.index.value();
  applied_ = restored.applied;
  raft::ReplicaOptions options = options_.replica;
  options.priority_of = kv::PriorityOfCommand;
  options.keys_of = kv::KeysOfCommand;
  options.no_op = kv::EncodeCommand(kv::CommandKind::kLeaseExpire, "");
  options.core.self = id_;
  options.core.seed = env_.rng.Next();
  options.origin = id_.value() * 1'000'000 + start_;
  options.core.nonce = options.origin;
  options.lineage = &peer_port_.lineage();
  options.service = &lessor_;
  replica_ = std::make_unique<Replica>(
      options, restored,
      Replica::Ports{.log = *this,
                     .apply = *this,
                     .peers = *this,
                     .machine = database_->state_machine(),
                     .observe_output =
                         [this](const raft::Core& core, const raft::Output& output) {
                           env_.oracle.OnOutput(id_, core, output);
                           env_.triggers.OnOutput(id_, core, output);
                         }},
      [](const raft::Membership& membership) {
        std::vector<Peer> peers;
        for (const NodeId id : membership.config.All()) {
          peers.push_back({.id = id, .urls = {}, .incarnation = std::nullopt});
        }
        return peers;
      },
      metrics_);
  env_.oracle.Started(id_, replica_->core());
  // What an idle log does first: from then on damage to what it has is told from a write that was torn.
  if (absl::Status status = log_->PrepareSpares(); !status.ok()) return Exit(std::move(status));
  recovery_bound_.after_kill = applied_;
  After(env_.rng.Below(kTick), &SimProcess::Tick);
  After(env_.rng.Below(kServeEvery), &SimProcess::Serve);
  After(0, &SimProcess::BeginSupervision);
}

void SimProcess::After(SimClock::Micros delay, Step step) {
  env_.clock.After(delay, [process = weak_from_this(), step] {
    if (const auto alive = process.lock()) (*alive.*step)();
  });
}

void SimProcess::Exit(absl::Status why) {
  // Not from inside its own call.
  env_.clock.After(0, [process = weak_from_this(), why = std::move(why)] {
    if (const auto alive = process.lock()) alive->env_.on_exit(alive->id_, why);
  });
}

// ---- The replica ----

void SimProcess::Post(ReplicaEvent event) {
  inbox_.push_back(std::move(event));
  ScheduleTurn();
}

void SimProcess::Stop() {
  stop_by_ = now() + kShutdownTimeout;
  Post([](Replica& replica) { replica.BeginStop(); });
}

void SimProcess::ScheduleTurn() {
  if (std::exchange(turn_planned_, true)) return;
  const SimClock::Micros wait =
      conditions_.paused_until > now() ? std::min(conditions_.paused_until - now(), kStallPollInterval) : 0;
  After(wait + env_.rng.Between(5, 50), &SimProcess::RunScheduledTurn);
}

void SimProcess::RunScheduledTurn() {
  turn_planned_ = false;
  if (conditions_.paused_until > now()) return ScheduleTurn();
  Turn();
}

void SimProcess::Turn() {
  const raft::Term term = replica_->core().is_leader() ? replica_->core().term() : raft::Term{};
  for (ReplicaEvent& event : std::exchange(inbox_, {})) event(*replica_);
  replica_->Run(raft::MonotonicTime{local_now() / 1000});
  if (!replica_->failure().ok()) return Exit(replica_->failure());
  if (stop_by_ && (replica_->drained() || now() >= *stop_by_)) return Exit(absl::CancelledError("stopped"));
  if (replica_->core().is_leader() && replica_->core().term() != term) {
    env_.trace.Add(now(), TraceEvent::kLead, id_.value(), replica_->core().term().value());
  }
}

void SimProcess::Tick() {
  const auto pace = static_cast<SimClock::Micros>(1'000'000 - conditions_.drift_ppm);
  After(kTick * pace / 1'000'000, &SimProcess::Tick);
  if (conditions_.paused_until > now()) return;  // A paused process counts no time.
  env_.oracle.membership().OnTick(id_);
  replica_->Tick();
  const raft::EntryId flushed = database_->state_machine().flushed();
  if (flushed.index > reported_flush_.index) {
    reported_flush_ = flushed;
    replica_->OnFlushed(flushed);
  }
  Turn();
}

void SimProcess::Serve() {
  After(kServeEvery, &SimProcess::Serve);
  if (conditions_.paused_until > now()) return;
  const std::shared_ptr<const kv::Members> members = database_->members();
  if (members != seen_members_) {
    seen_members_ = members;
    if (members->WasRemoved(id_)) return Exit(absl::FailedPreconditionError("removed"));
    Post([](Replica& replica) { replica.PeersChanged(); });
  }
  const steady_clock::time_point time = TimePoint(local_now());
  const absl::Status published = publisher_.Step(time);
  CAIRN_ASSERT(published.ok(), "member {}: {}", id_, MessageOf(published));
  member_changes_.PromoteJoiningMembers();
  hub_->Tick(std::chrono::floor<std::chrono::seconds>(time));
}

void SimProcess::RenewInLog(kv::LeaseId id,
                            absl::AnyInvocable<void(absl::StatusOr<kv::AppliedRenewal>)> done) {
  kv::v1::RenewLeases renew;
  renew.add_ids(id.value());
  Propose(kv::EncodeCommand(kv::CommandKind::kLeaseRenew, renew.SerializeAsString()),
          [done = std::move(done)](const auto& result) mutable {
            if (!result.ok()) return done(result.status());
            kv::v1::LeasesRenewed renewed;
            const bool parsed =
                renewed.ParseFromString(Flatten(static_cast<const kv::KvResult&>(**result).body));
            CAIRN_ASSERT(parsed && renewed.ttls_size() == 1, "a renewal has {} results", renewed.ttls_size());
            done(kv::AppliedRenewal{.ttl_seconds = renewed.ttls(0)});
          });
}

// ---- The log ----

void SimProcess::SetCommitted(raft::EntryId id) {
  log_->SetCommitted(id);
  // This disk tears within a sector, so a new idle record can destroy the one before.
  recovery_bound_.after_power_loss = applied_at_last_write_;
  if (!std::exchange(idle_step_planned_, true)) After(kLogIdlePause, &SimProcess::RunIdleLogStep);
}

void SimProcess::RunIdleLogStep() {
  const bool blocked =
      log_busy_ || std::max(conditions_.disk_stalled_until, conditions_.paused_until) > now();
  if (blocked || now() < last_write_ + kLogIdlePause)
    return After(kLogIdlePause, &SimProcess::RunIdleLogStep);
  const bool syncs = now() >= last_write_ + kCommitSyncPause;
  if (absl::Status status = syncs ? log_->SyncCommitted() : log_->MarkSynced(); !status.ok()) {
    log_busy_ = true;
    return Post([status = std::move(status)](Replica& replica) { replica.OnFatal(status); });
  }
  recovery_bound_.after_kill = applied_;
  if (!syncs) return After(kLogIdlePause, &SimProcess::RunIdleLogStep);
  recovery_bound_.after_power_loss = applied_;
  idle_step_planned_ = false;
}

void SimProcess::ReleaseUpTo(Index index) {
  env_.triggers.Fire(id_, TriggerPoint::kReleasesLog);
  AddLogTask(index);
}

void SimProcess::AddLogTask(LogTask task) {
  log_tasks_.push_back(std::move(task));
  ScheduleLog();
}

// Group commit: what waits when the disk becomes free is one write.
void SimProcess::ScheduleLog() {
  if (log_tasks_.empty() || std::exchange(log_busy_, true)) return;
  const SimClock::Micros slowest = std::max(options_.disk_min, conditions_.disk_max);
  syncing_ = conditions_.sync > 0 ? log_tasks_.size() : SIZE_MAX;
  After(env_.rng.Between(options_.disk_min, slowest) + conditions_.sync, &SimProcess::FinishLog);
}

void SimProcess::FinishLog() {
  if (const SimClock::Micros until = std::max(conditions_.disk_stalled_until, conditions_.paused_until);
      until > now()) {
    return After(std::min(until - now(), kStallPollInterval), &SimProcess::FinishLog);
  }
  if (absl::Status status = DoLogTasks(); !status.ok()) {
    // What reached the disk is not known: nothing more is written (R50), and `log_busy_` stays.
    CAIRN_ASSERT(log_->MarkSynced() == status, "the log of member {} accepts a call after: {}", id_,
                 MessageOf(status));
    return Post([status = std::move(status)](Replica& replica) { replica.OnFatal(status); });
  }
  log_busy_ = false;
  ScheduleLog();
}

absl::Status SimProcess::DoLogTasks() {
  std::vector<raft::LogWrite> group;
  const auto write_group = [&]() -> absl::Status {
    if (group.empty()) return absl::OkStatus();
    const raft::WriteNumber last = group.back().number;
    CAIRN_RETURN_IF_ERROR(log_->Write(group));
    if (env_.oracle.enabled()) env_.oracle.storage().Written(id_, group);
    group.clear();
    Post([last](Replica& replica) {
      replica.SetLogIsSlow(last.value() / 256 % 2 == 1);  // With and without held batches, in turns.
      replica.OnLogPersisted(last);
    });
    return absl::OkStatus();
  };
  const auto end = log_tasks_.begin() + static_cast<std::ptrdiff_t>(std::min(syncing_, log_tasks_.size()));
  std::vector<LogTask> tasks(std::make_move_iterator(log_tasks_.begin()), std::make_move_iterator(end));
  log_tasks_.erase(log_tasks_.begin(), end);
  for (LogTask& task : tasks) {
    if (auto* write = std::get_if<raft::LogWrite>(&task)) {
      group.push_back(std::move(*write));
      continue;
    }
    CAIRN_RETURN_IF_ERROR(write_group());
    if (const auto* reset = std::get_if<ResetTask>(&task)) {
      CAIRN_RETURN_IF_ERROR(log_->Reset(reset->base));
      env_.oracle.storage().Reset(id_, reset->base);
      Post([number = reset->number](Replica& replica) { replica.OnLogPersisted(number); });
    } else {
      CAIRN_RETURN_IF_ERROR(log_->ReleaseUpTo(std::get<Index>(task)));
    }
  }
  const bool ends_in_write = !group.empty();
  CAIRN_RETURN_IF_ERROR(write_group());
  if (ends_in_write) last_write_ = now();
  // The recorded commit index does not cover entries that still wait for the next write.
  if (ends_in_write && log_tasks_.empty()) {
    applied_at_last_write_ = applied_;
    recovery_bound_ = {.after_kill = applied_, .after_power_loss = applied_};
  }
  return log_->PrepareSpares();
}

void SimProcess::WritePending() { static_cast<void>(DoLogTasks()); }

// ---- The applier ----

void SimProcess::StartFlush() {
  env_.triggers.Fire(id_, TriggerPoint::kFlushes);
  AddApplyTask(FlushTask{});
}

void SimProcess::AddApplyTask(ApplyTask task) {
  apply_tasks_.push_back(std::move(task));
  ScheduleApply();
}

void SimProcess::ScheduleApply() {
  if (apply_tasks_.empty() || std::exchange(apply_busy_, true)) return;
  After(env_.rng.Below(options_.apply_max) + 1 + conditions_.apply, &SimProcess::FinishApply);
}

void SimProcess::FinishApply() {
  if (const SimClock::Micros until = std::max(conditions_.applier_stalled_until, conditions_.paused_until);
      until > now()) {
    return After(std::min(until - now(), kStallPollInterval), &SimProcess::FinishApply);
  }
  if (absl::Status status = DoApplyTasks(); !status.ok()) {
    return Post([status = std::move(status)](Replica& replica) { replica.OnFatal(status); });
  }
  apply_busy_ = false;
  ScheduleApply();
}

absl::Status SimProcess::DoApplyTasks() {
  for (ApplyTask& task : std::exchange(apply_tasks_, {})) {
    if (auto* items = std::get_if<std::vector<raft::ApplyItem>>(&task)) {
      CAIRN_RETURN_IF_ERROR(ApplyItems(*items));
    } else if (auto* sink = std::get_if<std::unique_ptr<raft::SnapshotSink>>(&task)) {
      const raft::SnapshotMeta meta = (*sink)->meta();
      CAIRN_RETURN_IF_ERROR(database_->state_machine().Install(std::move(*sink)));
      applied_ = meta.last.index;
      ++snapshots_installed_;
      env_.trace.Add(now(), TraceEvent::kInstall, id_.value(), meta.last.index.value());
      env_.oracle.CheckState(id_, database_->reader());
      env_.oracle.CheckDigest(id_, meta.last.index.value(), database_->digest().value);
      Post([meta](Replica& replica) { replica.OnInstalled(meta); });
    } else {
      database_->state_machine().StartFlush();
    }
  }
  return absl::OkStatus();
}

absl::Status SimProcess::ApplyItems(std::vector<raft::ApplyItem>& items) {
  const Index last = items.back().entry.id.index;
  for (raft::ApplyItem& item : items) {
    env_.oracle.Applying(item.entry);
    env_.trace.Add(now(), TraceEvent::kApply, id_.value(), item.entry.id.index.value(),
                   item.entry.payload.checksum());
    if (!item.done) continue;
    item.done = [this, index = item.entry.id.index, done = std::move(item.done)](auto result) mutable {
      responding_index_ = index;
      done(std::move(result));
    };
  }
  CAIRN_RETURN_IF_ERROR(database_->state_machine().Apply(items));
  applied_ = last;
  ReportDigests(items.front().entry.id.index.value(), last.value());
  if (last.value() >= checked_at_ + kCheckEvery) {
    checked_at_ = last.value();
    env_.oracle.CheckState(id_, database_->reader());
  }
  Post([last](Replica& replica) { replica.OnApplied(last); });
  return absl::OkStatus();
}

void SimProcess::ReportDigests(std::uint64_t first, std::uint64_t last) {
  for (std::uint64_t index = first; index <= last; ++index) {
    const std::optional<std::uint64_t> digest = database_->DigestAt(Index{index});
    CAIRN_ASSERT(digest.has_value(), "member {} has no digest after {}", id_, index);
    env_.oracle.CheckDigest(id_, index, *digest);
  }
}

// ---- The streams ----

void SimProcess::Send(NodeId to, raft::PeerMessage message) {
  if (const auto* output = std::get_if<raft::RaftMessage>(&message);
      output != nullptr && env_.oracle.enabled())
    env_.oracle.storage().Sent(id_, to, *output);
  outbox_.emplace_back(to, std::move(message));
}

void SimProcess::Flush() {
  for (auto& [to, message] : outbox_) {
    SimProcess* const peer = env_.process_of(to);
    if (peer != nullptr && env_.net.Connected(id_, to) && !Passes(peer_port_.Connect(peer->peer_port_)))
      continue;
    env_.net.Send(id_, to, std::move(message));
  }
  outbox_.clear();
}

raft::PeerPort::Link SimProcess::LinkTo(NodeId peer) const {
  const bool connected = env_.process_of(peer) != nullptr;
  Link link = connected ? env_.net.LoadOf(id_, peer) : Link();
  link.connected = connected;
  return link;
}

void SimProcess::SendSnapshot(NodeId to, raft::Term term) {
  SimProcess* const peer = env_.process_of(to);
  if (peer != nullptr && env_.net.Connected(id_, to) && Passes(peer->peer_port_.Admit(peer_port_)))
    return env_.send_snapshot(id_, to, term);
  Post([to](Replica& replica) { replica.OnSnapshotSent(to, std::nullopt); });
}

bool SimProcess::Passes(const absl::Status& handshake) const {
  CAIRN_ASSERT(handshake.ok() || absl::IsUnavailable(handshake) || !env_.oracle.enabled(),
               "a handshake fails without a lost disk: {}", MessageOf(handshake));
  return handshake.ok();
}

void SimProcess::Receive(NodeId from, raft::PeerMessage message) {
  Post([this, from, kept = std::move(message)](Replica& replica) mutable {
    if (const auto* output = std::get_if<raft::RaftMessage>(&kept)) {
      env_.oracle.knowledge(id_).OnReceive(from, *output);
      env_.oracle.membership().OnReceive(id_, from, *output);
    }
    std::vector<raft::PeerMessage> messages;
    messages.push_back(std::move(kept));
    replica.OnPeerMessages(from, std::move(messages));
  });
}

void SimProcess::Receive(NodeId from, raft::Term term, std::unique_ptr<raft::SnapshotSink> sink) {
  Post([this, from, term, kept = std::move(sink)](Replica& replica) mutable {
    env_.oracle.knowledge(id_).OnReceive(from,
                                         {.term = term, .body = raft::InstallSnapshot{.meta = kept->meta()}});
    replica.OnSnapshotReceived(from, term, std::move(kept));
  });
}

void SimProcess::SetPeers(std::vector<Peer> peers) {
  std::set<NodeId> ids;
  for (const Peer& peer : peers) ids.insert(peer.id);
  env_.net.SetPeers(id_, std::move(ids));
}

// ---- What stands above Raft ----

void SimProcess::Propose(Payload command, raft::ProposeDone done) {
  Post([command = std::move(command), done = std::move(done)](Replica& replica) mutable {
    // Arbitrary flows, so that the fair queues reorder proposals.
    const raft::Flow flow = raft::Flow::Unpack(command.checksum() & 0x1'0000'0003);
    replica.Propose(std::move(command), std::move(done), flow);
  });
}

void SimProcess::ReadBarrier(raft::ReadDone done) {
  Post([done = std::move(done)](Replica& replica) mutable { replica.ReadBarrier(std::move(done)); });
}

void SimProcess::CallLeader(std::string request, raft::CallDone done) {
  Post([request = std::move(request), done = std::move(done)](Replica& replica) mutable {
    replica.CallLeader(std::move(request), std::move(done));
  });
}

void SimProcess::TransferLeadership(std::optional<NodeId> to, absl::AnyInvocable<void(absl::Status)> done) {
  Post([to, done = std::move(done)](Replica& replica) mutable {
    replica.TransferLeadership(to, std::move(done));
  });
}

void SimProcess::ChangeMembership(raft::MembershipChange change, raft::ProposeDone done) {
  Post([this, change = std::move(change), done = std::move(done)](Replica& replica) mutable {
    replica.ChangeMembership(std::move(change),
                             [request = env_.oracle.membership().ChangeRequested(id_),
                              done = std::move(done)](auto result) mutable { done(std::move(result)); });
  });
}

std::weak_ptr<kv::WatchStream> SimProcess::OpenWatch(absl::AnyInvocable<void()> wake) {
  return streams_.emplace_back(hub_->OpenStream(std::move(wake)));
}

void SimProcess::CloseWatch(const std::weak_ptr<kv::WatchStream>& stream) {
  std::erase(streams_, stream.lock());
}

}  // namespace cairn::sim
