#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>
#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>

#include "cairn/command.pb.h"
#include "kv/api/async/worker.h"
#include "kv/api/rpc/peer_call.h"
#include "kv/datadir/former_member.h"
#include "kv/datadir/member_folder.h"
#include "kv/membership/lineage_file.h"
#include "kv/membership/membership_monitor.h"
#include "kv/model/monotonic_time.h"
#include "kv/node/parts/parts.h"
#include "kv/node/supervision/enrollment_service.h"
#include "kv/node/supervision/progress_sampler.h"
#include "kv/node/supervision/report_exchange.h"
#include "kv/supervisor/supervisor.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/status.h"
#include "raft/thread/thread.h"
#include "raft/transport/transport.h"

namespace cairn::kv::node {
namespace {

using supervisor::Acts;
using supervisor::Facts;
using supervisor::Timing;

supervisor::Options SupervisorOptionsOf(const PartContext& member) {
  const Settings& settings = member.settings;
  supervisor::Options options{.run = member.run,
                              .incarnation = member.storage.identity().incarnation,
                              .name = settings.name,
                              .peer_urls = settings.advertise_peer_urls,
                              .timing = {.election = settings.election_timeout},
                              .priority = settings.leader_priority,
                              .self_managed = settings.self_managed,
                              .token = settings.cluster_token,
                              .token_checksum = settings.token_checksum};
  options.seen_incarnation = std::bind_front(&SeenPeers::IncarnationOf, &member.storage.seen_peers());
  if (!settings.self_managed) return options;
  for (const ClusterEntry& entry : settings.initial_cluster) options.founders.push_back(entry.urls);
  for (const std::string& path : {settings.data_directory, settings.log_directory})
    options.mount_points.push_back(PlacementOf(path).mount_point);
  return options;
}

void LogEvent(const supervisor::SupervisorEvent& event) {
  const auto log = event.is_warning ? LogWarning : LogInfo;
  if (event.member)
    return log(event.text,
               {{"member", fmt::format("{:x}", *event.member)}, {event.evidence_label, event.evidence}});
  event.evidence.empty() ? log(event.text, {}) : log(event.text, {{event.evidence_label, event.evidence}});
}

// Drives the Supervisor on the thread "cairn-supervise". That thread must go on while a disk hangs, so the
// main thread reads and writes files for it, and a worker logs.
class Supervision final : public Part {
 public:
  Supervision(PartContext& member, MemberChanges& changes);

  void Extend(ApiDependencies& api) override;
  void Register(api::Backend& backend) override;
  void Start() override;
  absl::Status Step(const Tick& tick) override;
  void Stop(Stage stage, bool graceful) override;

  void Describe(cairn::v1::MemberDetails& details) const override;
  void AddMetrics(api::MetricFamilies& out) override;

 private:
  void Run(const std::stop_token& stop);
  void Perform(Acts acts);
  void ChangeMembers();
  void Log(std::vector<supervisor::SupervisorEvent> events);
  void ReadDiskFacts();
  void RecordLineageIfChanged(bool with_commit_index);

  void RefreshStreams() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);  // REQUIRES: the transport exists.
  [[nodiscard]] Facts TakeFacts() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  [[nodiscard]] Facts FactsOf(const ClusterView& view) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  v1::PeerReport Respond(const v1::PeerReport& caller);

  const PartContext& member_;
  NodeStorage& storage_ = member_.storage;
  MemberChanges& changes_;
  const std::shared_ptr<Degradation> degradation_ = std::make_shared<Degradation>();

  mutable absl::Mutex mu_;
  Facts known_ ABSL_GUARDED_BY(mu_);  // The facts that not every thread can read.
  mutable supervisor::Supervisor supervisor_ ABSL_GUARDED_BY(mu_){SupervisorOptionsOf(member_), TakeFacts(),
                                                                  storage_.lineage()};
  std::uint64_t former_member_bytes_ ABSL_GUARDED_BY(mu_) = 0;  // A diagnosis must not wait for the disk.

  // The main thread's own.
  raft::Lineage recorded_ = ReadLineage(storage_.directory());
  bool record_failed_ = false;
  bool started_ = false;
  supervisor::Time next_disk_facts_;

  PeerCaller caller_{member_.tls.outbound()};
  api::BlockingPool logger_{64};
  api::BlockingPool changer_{1};
  EnrollmentService enrollment_;
  Thread thread_;
};

Supervision::Supervision(PartContext& member, MemberChanges& changes)
    : member_(member),
      changes_(changes),
      enrollment_(
          member, changes,
          {.plan =
               [this](const ClusterView& view, const supervisor::Applicant& applicant) {
                 const absl::MutexLock lock(&mu_);
                 return supervisor_.PlanEnrollment(FactsOf(view), applicant);
               },
           .on_made = [this](const auto& made) { Log(supervisor::EventsOf(made.change, made.evidence)); }}) {
  member.choose_successor = [this] {
    const absl::MutexLock lock(&mu_);
    return supervisor_.ChooseSuccessor(TakeFacts());
  };
  member.admits_run = [this](const raft::Hello& hello, bool dialled) {
    const absl::MutexLock lock(&mu_);
    RefreshStreams();
    caller_.Wake();
    return supervisor_.AdmitsStream(TakeFacts(), hello, dialled);
  };
  ReadDiskFacts();
}

// ---- Facts ----

void Supervision::RefreshStreams() {
  known_.streams.clear();
  for (const raft::PeerStats& peer : member_.transport->stats().peers) {
    if (!peer.connected) continue;
    known_.streams[peer.id] = {
        .run = peer.run, .number = peer.streams_opened, .frames_received = peer.frames_received};
  }
}

Facts Supervision::TakeFacts() const {
  Facts facts = known_;
  facts.now = std::chrono::steady_clock::now();
  facts.members = member_.database().members();
  facts.alarms = member_.database().alarms();
  facts.raft = member_.replica.status();
  facts.is_corrupt = storage_.corruption_state().is_corrupt();
  facts.lacks_follow_flag = !member_.settings.follow && EtcdIsAuthority(member_.database().follow_phase());
  facts.may_manage = member_.CheckOffers(api::Needs::kAuthority).ok();
  return facts;
}

Facts Supervision::FactsOf(const ClusterView& view) const {
  Facts facts = TakeFacts();
  facts.members = std::make_shared<const Members>(view.members);
  facts.raft = view.raft;
  return facts;
}

void Supervision::ReadDiskFacts() {
  if (!member_.settings.self_managed) return;
  const absl::StatusOr<std::uint32_t> fingerprint = JoinCredentials(member_.settings).Fingerprint();
  const auto store_bytes = static_cast<std::uint64_t>(member_.database().reader().sizes().allocated);
  const std::uint64_t former_bytes =
      BytesBelow(storage_.directory().path() + "/" + LockedDirectory::kFormerMember);
  const absl::MutexLock lock(&mu_);
  former_member_bytes_ = former_bytes;
  known_.secret_fingerprint = fingerprint.value_or(0);
  known_.secret_error = MessageOf(fingerprint.status());
  known_.store_bytes = store_bytes;
}

// ---- The supervisor's thread ----

void Supervision::Start() {
  started_ = true;
  thread_ = Thread("cairn-supervise", [this](const std::stop_token& stop) { Run(stop); });
}

void Supervision::Run(const std::stop_token& stop) {
  const std::stop_callback wake(stop, [this] { caller_.Wake(); });
  ProgressSampler sampler(member_);
  supervisor::Time next_sample;
  while (!stop.stop_requested()) {
    Acts acts;
    supervisor::Time now;
    {
      const absl::MutexLock lock(&mu_);
      RefreshStreams();
      const Facts facts = TakeFacts();
      now = facts.now;
      std::optional<supervisor::Sample> sample;
      if (now >= next_sample) {
        next_sample = now + Timing::kTick;
        sample = sampler.Take(facts.raft, now);
      }
      acts = supervisor_.RunStep(facts, std::move(sample));
    }
    const supervisor::Time next = std::min(next_sample, now + acts.step_again_in);
    Perform(std::move(acts));
    caller_.Wait(next);
  }
}

void Supervision::Perform(Acts acts) {
  raft::ReplicaRuntime& replica = member_.replica;
  const auto retried = [](const auto& /*result*/) {};
  for (const raft::NodeId id : acts.dials) member_.transport->DialEarly(id);
  for (const raft::NodeId id : acts.pings) member_.transport->Ping(id);
  for (const raft::NodeId id : acts.disconnects) member_.transport->Disconnect(id);
  degradation_->Set(acts.level, std::move(acts.degradation));
  if (acts.transfer_to) replica.TransferLeadership(acts.transfer_to, retried);
  if (acts.appends_entry) replica.Propose(EncodeCommand(CommandKind::kLeaseExpire, ""), retried);
  if (const auto size = acts.declares_size ? acts.declares_size : acts.raises_size) {
    v1::DeclareSize declare;
    declare.set_size(*size);
    declare.set_initial(acts.declares_size.has_value());
    replica.Propose(AsRoot(*member_.database().auth(),
                           EncodeCommand(CommandKind::kDeclareSize, declare.SerializeAsString())),
                    retried);
  }
  if (acts.changes_members) changer_.Run([this] { ChangeMembers(); });
  for (const Acts::Call& call : acts.calls) {
    ExchangeReports(caller_, call, [this, url = call.url](absl::StatusOr<v1::PeerReport> result) {
      const absl::MutexLock lock(&mu_);
      RefreshStreams();
      supervisor_.OnResult(TakeFacts(), url, std::move(result));
    });
  }
  Log(std::move(acts.events));
}

// After an error, a later step plans again.
void Supervision::ChangeMembers() {
  supervisor::MembershipController::Action action;
  const auto plan = [&](const ClusterView& view, raft::NodeId /*unused*/) {
    const absl::MutexLock lock(&mu_);
    action = supervisor_.PlanChange(FactsOf(view));
    return action.change;
  };
  if (changes_.ExecutePlan(plan, MonotonicNow() + absl::FromChrono(Timing::kChange)).ok())
    Log(supervisor::EventsOf(action.change, action.evidence));
  const absl::MutexLock lock(&mu_);
  supervisor_.OnChangeEnded();
  caller_.Wake();
}

void Supervision::Log(std::vector<supervisor::SupervisorEvent> events) {
  if (!events.empty()) logger_.Run([events = std::move(events)] { std::ranges::for_each(events, LogEvent); });
}

// ---- The main thread ----

void Supervision::Extend(ApiDependencies& api) {
  api.degradation = degradation_;
  api.cluster.self_managed = member_.settings.self_managed;
  if (member_.settings.self_managed)
    api.cluster.allows_auth =
        Annotate(JoinCredentials(member_.settings).CheckUsable(/*auth_enabled=*/true), "etcdserver");
}

absl::Status Supervision::Step(const Tick& tick) {
  member_.jobs.Enter("recording the lineage");
  RecordLineageIfChanged(/*with_commit_index=*/!member_.replica.has_leader());
  if (tick.now >= next_disk_facts_) {
    next_disk_facts_ = tick.now + Timing::kDiskFacts;
    member_.jobs.Enter("reading the join secret and the former member's size");
    ReadDiskFacts();
  }
  const std::optional<bool> reaches_etcd = member_.reaches_etcd ? member_.reaches_etcd() : std::nullopt;
  const absl::MutexLock lock(&mu_);
  known_.reaches_etcd = reaches_etcd;
  const auto* const stop = std::get_if<supervisor::Stopped>(&supervisor_.state());
  if (stop == nullptr) return absl::OkStatus();
  return stop->kind == Acts::Stop::Kind::kRemoved
             ? RemovalError(stop->evidence)
             : MarkIdentityLost(absl::FailedPreconditionError(stop->evidence));
}

// Under a leader the commit index changes all the time, and the log records it.
void Supervision::RecordLineageIfChanged(bool with_commit_index) {
  raft::Lineage lineage = storage_.lineage().known();
  lineage.uncommitted_terms.clear();
  if (lineage.terms == recorded_.terms && lineage.incarnations == recorded_.incarnations &&
      lineage.other_history == recorded_.other_history && lineage.acknowledged == recorded_.acknowledged &&
      (lineage.committed == recorded_.committed || !with_commit_index))
    return;
  const absl::Status written = RecordLineage(storage_.directory(), lineage);
  if (written.ok()) recorded_ = std::move(lineage);
  if (!std::exchange(record_failed_, !written.ok()) && !written.ok())
    LogWarning("cannot record the lineage", {{"reason", std::string(MessageOf(written))}});
}

void Supervision::Stop(Stage stage, bool /*graceful*/) {
  if (stage == Stage::kReplicaStopped && started_) RecordLineageIfChanged(/*with_commit_index=*/true);
  if (stage != Stage::kServing) return;
  enrollment_.Stop();
  thread_.Stop();
  const absl::MutexLock lock(&mu_);
  known_.is_stopping = true;
  if (started_) RefreshStreams();
}

// ---- The peer port ----

v1::PeerReport Supervision::Respond(const v1::PeerReport& caller) {
  const absl::MutexLock lock(&mu_);
  RefreshStreams();
  caller_.Wake();
  return supervisor_.Respond(TakeFacts(), caller);
}

void Supervision::Register(api::Backend& backend) {
  using enum api::AccessLevel;
  using enum api::Needs;
  const auto exchange = [this](const api::Backend& /*backend*/, const v1::PeerReport& caller) {
    return Respond(caller);
  };
  backend.methods.Add({.path = kExchangePath,
                       .access = kNothing,
                       .needs = kNone,
                       .peer = api::RespondAtOnce<v1::PeerReport>(exchange)});
  if (!member_.settings.self_managed) return;
  const auto probe = [this](const api::Backend& /*backend*/,
                            const v1::MemberProbe& request) -> v1::MemberProbe {
    v1::PeerReport caller;
    *caller.mutable_probe() = request;
    return Respond(caller).probe();
  };
  backend.methods.Add({.path = kProbePath,
                       .access = kNothing,
                       .needs = kNone,
                       .peer = api::RespondAtOnce<v1::MemberProbe>(probe)});
  // The service checks the caller's certificate or secret.
  backend.methods.Add({.path = kEnrollPath,
                       .access = kNothing,
                       .peer = [this](const api::Backend& /*backend*/, raft::UnaryRequest request) {
                         enrollment_.Serve(std::move(request));
                       }});
}

// ---- Diagnosis ----

void Supervision::Describe(cairn::v1::MemberDetails& details) const {
  const absl::MutexLock lock(&mu_);
  supervisor_.Describe(TakeFacts(), details);
  details.set_former_member_bytes(former_member_bytes_);
}

void Supervision::AddMetrics(api::MetricFamilies& out) {
  cairn::v1::MemberDetails details;
  Describe(details);
  out.Gauge("cairn_member_degraded",
            "1 while this member is stalled or starved of CPU, and the others are not.",
            details.degraded() ? 1 : 0);
  out.Gauge("cairn_split_history", "1 if a peer holds another history than this member.",
            details.splits().empty() ? 0 : 1);
  out.Gauge("cairn_membership_strangers",
            "Copies of members, and other processes with this cluster's settings, that have recently called.",
            details.strangers_size());
  out.Gauge("cairn_membership_declared_size", "Voters that a self-managed cluster should have; otherwise 0.",
            details.declared_size());
  out.Gauge("cairn_membership_voters", "Voters in the membership that this member has applied.",
            static_cast<double>(member_.database().members()->config.voters.size()));
  out.Gauge("cairn_membership_waiting", kWaitingMetricHelp, 0);
  out.Gauge("cairn_membership_replacement_problems",
            "Problems that would keep a lost self-managed member from replacing itself.",
            details.replacement_problems_size());
}

}  // namespace

absl::StatusOr<std::unique_ptr<Part>> MakeSupervision(PartContext& member, MemberChanges& member_changes) {
  if (member.settings.self_managed)
    CAIRN_RETURN_IF_ERROR(JoinCredentials(member.settings).CheckUsable(member.database().auth()->enabled));
  return std::make_unique<Supervision>(member, member_changes);
}

}  // namespace cairn::kv::node
