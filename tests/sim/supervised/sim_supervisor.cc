#include "tests/sim/supervised/sim_supervisor.h"

#include <algorithm>
#include <utility>

#include "raft/base/assert.h"
#include "tests/sim/cluster.h"
#include "tests/sim/supervised/supervised_cluster.h"

namespace cairn::sim {
namespace {

constexpr SimClock::Micros kPlanTimeout = 7 * kSecond;
constexpr SimClock::Micros kSampleEvery = kv::supervisor::Timing::kTick.count() * kMillisecond;

kv::supervisor::Sample SampleOf(const kv::supervisor::Facts& facts) {
  const raft::GroupStatus& status = facts.raft;
  return {
      .time = facts.now,
      .duties = {{.name = status.log_waits_since ? "writing the log" : nullptr,
                  .progress = status.log_waits_since.value_or(0),
                  .blocks_requests = false},
                 {.name = status.applied < status.commit ? "applying entries" : nullptr,
                  .progress = status.applied.value()},
                 {.name = status.flush_overdue ? "flushing the store" : nullptr, .blocks_requests = false}}};
}

kv::supervisor::Options OptionsWithHandshakes(SupervisedCluster& supervised, std::uint64_t id) {
  kv::supervisor::Options options = supervised.OptionsOf(id);
  options.seen_incarnation =
      std::bind_front(&SimPeerPort::IncarnationOf, &supervised.cluster().process(id).peer_port());
  return options;
}

}  // namespace

SimSupervisor::SimSupervisor(SupervisedCluster& supervised, std::uint64_t id)
    : supervised_(supervised),
      cluster_(supervised.cluster()),
      id_(id),
      process_(cluster_.process(id).weak_from_this()),
      supervisor_(OptionsWithHandshakes(supervised, id), TakeFacts(),
                  cluster_.process(id).peer_port().lineage()) {}

void SimSupervisor::Begin() {
  cluster_.process(id_).peer_port().admits_run = [this](const raft::Hello& hello, bool dialled) {
    StepAfter(kMillisecond);
    return supervisor_.AdmitsStream(TakeFacts(), hello, dialled);
  };
  Step();
}

void SimSupervisor::After(SimClock::Micros delay, SimClock::Event event) {
  cluster_.clock().After(delay, [this, alive = weak_from_this(), event = std::move(event)]() mutable {
    if (alive.expired() || !is_alive()) return;
    if (cluster_.member(id_).paused()) return After(50 * kMillisecond, std::move(event));
    event();
  });
}

void SimSupervisor::StepAfter(SimClock::Micros delay) {
  const SimClock::Micros due = cluster_.clock().now() + delay;
  if (next_step_ && *next_step_ <= due) return;
  next_step_ = due;
  After(delay, [this, due] {
    if (next_step_ == due) Step();
  });
}

kv::supervisor::Facts SimSupervisor::TakeFacts() const {
  SimProcess& process = cluster_.process(id_);
  kv::supervisor::Facts facts{.now = cluster_.member(id_).local_time(),
                              .members = process.database().members(),
                              .alarms = process.database().alarms(),
                              .raft = process.status()};
  facts.raft.cluster = cluster_.member(id_).files().cluster;
  for (const kv::MemberInfo& peer : facts.members->members) {
    if (process.peer_port().IsConnected(peer.id) && supervised_.CanConnect(id_, peer.id.value()))
      facts.streams[peer.id] = {.run = supervised_.RunOf(peer.id.value()),
                                .frames_received = static_cast<std::uint64_t>(cluster_.clock().now())};
  }
  return facts;
}

kv::v1::PeerReport SimSupervisor::Respond(const kv::v1::PeerReport& caller) {
  StepAfter(kMillisecond);
  return supervisor_.Respond(TakeFacts(), caller);
}

void SimSupervisor::Step() {
  next_step_.reset();
  const SimClock::Micros now = cluster_.clock().now();
  if (now >= next_sample_) Dial();
  const kv::supervisor::Facts facts = TakeFacts();
  std::optional<kv::supervisor::Sample> sample;
  if (now >= next_sample_) {
    next_sample_ = now + kSampleEvery;
    sample = SampleOf(facts);
  }
  kv::supervisor::Acts acts = supervisor_.RunStep(facts, std::move(sample));
  StepAfter(next_sample_ - now);
  StepAfter(std::max<std::int64_t>(acts.step_again_in.count(), 1) * kMillisecond);
  cluster_.process(id_).peer_port().RecordLineage();
  if (cluster_.oracle().enabled()) CheckRoutine(acts);
  Perform(std::move(acts));
}

// Followers send each other no messages, which would make their streams.
void SimSupervisor::Dial() {
  SimProcess& process = cluster_.process(id_);
  const std::shared_ptr<const kv::Members> members = process.database().members();
  for (const kv::MemberInfo& peer : members->members) {
    if (supervised_.CanConnect(id_, peer.id.value()))
      process.peer_port().Connect(cluster_.process(peer.id.value()).peer_port()).IgnoreError();
  }
}

// While no disk is lost, no crash, pause or partition may make a member look like a copy, or like another
// history.
void SimSupervisor::CheckRoutine(const kv::supervisor::Acts& acts) const {
  for (const auto& [peer, evidence] : cluster_.process(id_).peer_port().lineage().splits())
    CAIRN_ASSERT(false, "member {} reports a split from member {} without a lost disk: {}", id_, peer,
                 evidence);
  if (cluster_.oracle().storage().IsDiskFaulty(raft::NodeId{id_})) return;
  if (const auto* const rejected = std::get_if<kv::supervisor::Rejected>(&supervisor_.state()))
    CAIRN_ASSERT(!rejected->evidence.starts_with("its log"), "member {} is rejected: {}", id_,
                 rejected->evidence);
  for (const kv::supervisor::SupervisorEvent& event : acts.events)
    CAIRN_ASSERT(!event.text.starts_with("the other members do not admit"), "member {}: {}", id_,
                 event.evidence);
}

void SimSupervisor::Perform(kv::supervisor::Acts acts) {
  SimProcess& process = cluster_.process(id_);
  const auto retried = [](const auto& /*result*/) {};
  level_ = acts.level;
  if (acts.stop && acts.stop->kind == kv::supervisor::Acts::Stop::Kind::kIdentityLost &&
      !supervised_.OptionsOf(id_).self_managed)
    return process.Exit(absl::FailedPreconditionError(acts.stop->evidence));
  if (acts.stop) return After(0, [&cluster = cluster_, id = id_] { cluster.Retire(id); });
  for (const raft::NodeId peer : acts.disconnects) cluster_.BreakStreams(id_, peer.value());
  if (acts.transfer_to) {
    process.TransferLeadership(acts.transfer_to, retried);
    supervised_.hosts().OnTransfer(acts.transfer_to->value());
  }
  if (acts.appends_entry) process.Propose(kv::EncodeCommand(kv::CommandKind::kLeaseExpire, ""), retried);
  if (acts.declares_size) cluster_.Propose(id_, DeclareSizeCommand(*acts.declares_size, /*initial=*/true));
  if (acts.raises_size) cluster_.Propose(id_, DeclareSizeCommand(*acts.raises_size, /*initial=*/false));
  if (acts.changes_members) {
    Execute(
        {.plan = [this](const kv::supervisor::Facts& facts) { return supervisor_.PlanChange(facts).change; },
         .done = [this](const absl::Status& /*retried*/) { supervisor_.OnChangeEnded(); }});
  }
  for (const kv::supervisor::Acts::Call& call : acts.calls) {
    supervised_.Call(
        id_, call.url, call.request,
        [this, alive = weak_from_this(), url = call.url](absl::StatusOr<kv::v1::PeerReport> result) {
          if (alive.expired()) return;
          After(0, [this, url, result = std::move(result)]() mutable {
            supervisor_.OnResult(TakeFacts(), url, std::move(result));
            StepAfter(0);
          });
        });
  }
}

// ---- Changes of the membership ----

void SimSupervisor::Execute(Change change) {
  if (in_flight_ || !cluster_.process(id_).replica().core().is_leader())
    return change.done(absl::UnavailableError("busy, or not the leader"));
  in_flight_ = std::move(change);
  proposed_ = false;
  deadline_ = cluster_.clock().now() + kPlanTimeout;
  AwaitBarrier();
}

void SimSupervisor::AwaitBarrier() {
  if (cluster_.clock().now() >= deadline_) return Finish(absl::DeadlineExceededError("timeout"));
  cluster_.oracle().membership().PlanBegins(raft::NodeId{id_}, cluster_.oracle().applied());
  cluster_.process(id_).ReadBarrier([this, alive = weak_from_this()](const absl::Status& status) {
    if (alive.expired() || !is_alive()) return;
    if (!status.ok()) return Finish(status);
    // Another thread makes the plan.
    After(cluster_.rng().Below(2 * kMillisecond), [this] { PlanAndPropose(); });
  });
}

void SimSupervisor::PlanAndPropose() {
  const kv::supervisor::Facts facts = TakeFacts();
  if (facts.members->config.joint()) return AwaitBarrier();
  if (!facts.raft.is_leader()) return Finish(absl::UnavailableError("not the leader"));
  if (facts.raft.config != facts.members->config) return AwaitBarrier();  // An earlier change has timed out.
  absl::StatusOr<raft::MembershipChange> change = in_flight_->plan(facts);
  if (!change.ok() || change->steps.empty()) return Finish(change.status());
  for (const raft::MembershipStep& step : change->steps) {
    cluster_.trace().Add(cluster_.clock().now(), TraceEvent::kPlan, id_,
                         static_cast<std::uint64_t>(step.kind), step.id.value());
  }
  cluster_.oracle().membership().PlanMade(raft::NodeId{id_}, facts.members->config, in_flight_->by_operator);
  if (!std::exchange(proposed_, true)) supervised_.hosts().OnChange(id_, *change);
  cluster_.process(id_).ChangeMembership(
      *std::move(change), [this, alive = weak_from_this()](const auto& result) {
        if (alive.expired() || !is_alive()) return;
        if (absl::IsFailedPrecondition(result.status()) && !raft::RaftErrorOf(result.status()))
          return AwaitBarrier();
        Finish(result.status());
      });
}

void SimSupervisor::Finish(const absl::Status& status) {
  std::exchange(in_flight_, std::nullopt)->done(status);
}

}  // namespace cairn::sim
