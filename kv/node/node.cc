#include "kv/node/node.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "kv/api/peer/peer_services.h"
#include "kv/api/port/net/batch_scheduling.h"
#include "kv/api/protocol/peer_messages.h"
#include "kv/api/server.h"
#include "kv/api/services/diagnostics.h"
#include "kv/apply/database.h"
#include "kv/datadir/data_directory.h"
#include "kv/datadir/identity.h"
#include "kv/etcd/takeover/takeover.h"
#include "kv/integrity/quarantine.h"
#include "kv/integrity/repair/source_search.h"
#include "kv/integrity/state_comparison.h"
#include "kv/lease/expiry.h"
#include "kv/membership/force_new_cluster.h"
#include "kv/membership/member_changes.h"
#include "kv/membership/membership_monitor.h"
#include "kv/membership/peers_of.h"
#include "kv/membership/publisher.h"
#include "kv/membership/stored_member.h"
#include "kv/membership/version_check.h"
#include "kv/model/corruption_state.h"
#include "kv/model/errors.h"
#include "kv/node/etcd_log_lines.h"
#include "kv/node/node_auth.h"
#include "kv/node/node_metrics.h"
#include "kv/node/node_options.h"
#include "kv/node/node_storage.h"
#include "kv/node/node_tls.h"
#include "kv/node/parts/archive.h"
#include "kv/node/parts/backups.h"
#include "kv/node/parts/survey.h"
#include "kv/node/parts/tracing.h"
#include "kv/node/peer_listener.h"
#include "kv/node/revision_clock.h"
#include "kv/node/storage_details.h"
#include "kv/recovery/repair/majority_monitor.h"
#include "kv/recovery/repair/repair_server.h"
#include "kv/recovery/repair/report.h"
#include "kv/space/auto_compaction.h"
#include "kv/space/disk_reporter.h"
#include "kv/space/quota.h"
#include "kv/store/schema/schema.h"
#include "kv/telemetry/log/event_logger.h"
#include "kv/telemetry/log/log.h"
#include "kv/telemetry/profile/profiler.h"
#include "kv/watch/hub.h"
#include "raft/base/status.h"
#include "raft/replica/runtime/runtime.h"
#include "raft/transport/transport.h"

namespace cairn::kv::node {
namespace {

using api::BackgroundJob;
using std::chrono::milliseconds;
using std::chrono::steady_clock;

absl::Status CannotListen(const absl::Status& status, std::string_view port, std::string_view flag) {
  if (!absl::IsUnavailable(status)) return Annotate(status, port);
  return {status.code(), fmt::format("{}: {}; stop what uses it (ss -ltnp names it), or give other --{}",
                                     port, MessageOf(status), flag)};
}

// The state keeps a quarantined member listed after its removal, and no `alarm disarm` clears that.
std::shared_ptr<const Alarms> AlarmsOfCurrentMembers(KvDatabase& database) {
  std::shared_ptr<const Alarms> alarms = database.alarms();
  if (alarms->quarantined.empty()) return alarms;
  const auto members = database.members();
  auto current = std::make_shared<Alarms>(*alarms);
  std::erase_if(current->quarantined, [&](raft::NodeId id) { return members->WasRemoved(id); });
  return current;
}

class Member final : public Node {
 public:
  Member(const Settings& settings, const Resources& resources, std::shared_ptr<const raft::NodeClock> clock,
         const RepairHistory& repairs, FatalCallback on_fatal)
      : settings_(settings),
        resources_(resources),
        clock_(std::move(clock)),
        repairs_(repairs),
        on_fatal_(std::move(on_fatal)) {}

  ~Member() override {
    if (!stopped_) Stop(milliseconds(0)).IgnoreError();
  }

  absl::Status Start();
  absl::Status Step(steady_clock::time_point now) override;
  absl::Status Stop(milliseconds timeout) override;
  [[nodiscard]] bool IsReady() const override {
    return replica_->status().leader && (publisher_->done() || storage_.corruption_state().is_corrupt());
  }
  [[nodiscard]] std::optional<recovery::Damage> RepairableDamage() const override {
    if (!majority_monitor_ || !majority_monitor_->can_repair()) return std::nullopt;
    return recovery::DamageOfFinding(storage_.corruption_state().finding(), storage_.directory().log_path());
  }

 private:
  [[nodiscard]] KvDatabase& database() const { return storage_.database(); }

  [[nodiscard]] bool CanSelfRepair() const {
    return settings_.self_repair &&
           repair::HasQuorumWithout(database().members()->config, storage_.identity().member);
  }
  [[nodiscard]] api::MemberPhase phase() const {
    return etcd::takeover::PhaseOfMember(database(), takeover_.get());
  }
  [[nodiscard]] bool Runs(BackgroundJob job) const { return api::Runs(job, phase()); }
  [[nodiscard]] bool IsReadyForBackups() const { return IsReady() && Runs(BackgroundJob::kBackups); }
  absl::Status OpenStore();
  absl::Status CheckMembership();
  void MakeReplica(raft::RestoredState restored);
  absl::Status MakeTakeover();
  absl::Status StartServers();
  absl::Status StepTakeover(steady_clock::time_point now);
  void CheckDiskSpace();
  void TransferLeadership(steady_clock::time_point deadline);

  [[nodiscard]] ApiDependencies MakeApiDependencies(raft::Group& group);
  [[nodiscard]] MemberIdentity MakeHeaderIdentity();
  void MakeTransport();

  const Settings settings_;
  const Resources resources_;
  const std::shared_ptr<const raft::NodeClock> clock_;
  const RepairHistory& repairs_;
  const FatalCallback on_fatal_;

  // In construction order; each component uses only those above it.
  EtcdLogLines etcd_log_lines_;
  NodeTls tls_;
  NodeAuth auth_;
  NodeArchive archive_;
  NodeStorage storage_{settings_, ApiOptionsOf(settings_, resources_).max_response_bytes_in_flight};
  std::optional<MembershipMonitor> membership_;
  std::unique_ptr<raft::ReplicaRuntime> replica_;
  std::optional<NodeSurvey> survey_;
  std::unique_ptr<raft::Group> as_root_;
  std::unique_ptr<MemberChanges> member_changes_;
  std::unique_ptr<DiskReporter> disk_reporter_;
  std::unique_ptr<Quota> quota_;
  std::unique_ptr<StateComparison> state_comparison_;
  std::unique_ptr<Hub> hub_;
  std::unique_ptr<etcd::takeover::Takeover>
      takeover_;  // Null without --follow-etcd, and if it was complete at start.
  std::unique_ptr<recovery::BackupSchedule> backups_;  // Null without --backup-dir.
  std::optional<NodeTracing> tracing_;
  std::unique_ptr<PeerServices> peer_services_;
  std::optional<recovery::RepairServer> repair_server_;
  std::unique_ptr<raft::Transport> transport_;
  std::unique_ptr<ApiServer> api_;
  std::unique_ptr<api::Acceptor> peer_listener_;
  std::unique_ptr<Publisher> publisher_;
  std::optional<Quarantine> quarantine_;
  std::optional<recovery::MajorityMonitor> majority_monitor_;
  std::optional<EventLogger> event_logger_;
  std::unique_ptr<LeaseExpiry> lease_expiry_;
  std::unique_ptr<AutoCompaction> auto_compaction_;
  steady_clock::time_point next_follow_warning_;
  bool disk_is_low_ = false;  // As last logged.
  bool stopped_ = false;
};

// --- Start ---

absl::Status Member::Start() {
  if (settings_.pprof) profile::StartHeapSampling();
  // Before a self-signed certificate or an audit log is written there.
  CAIRN_RETURN_IF_ERROR(DataDirectory::CheckNotForeign(settings_.data_directory, settings_.log_directory,
                                                       settings_.etcd_directory));
  CAIRN_ASSIGN_OR_RETURN(tls_, NodeTls::Open(settings_));
  CAIRN_RETURN_IF_ERROR(auth_.Open(settings_));
  CAIRN_RETURN_IF_ERROR(archive_.Open(settings_));
  CAIRN_RETURN_IF_ERROR(storage_.OpenDirectory(tls_.outbound()));
  if (settings_.force_new_cluster) {
    CAIRN_RETURN_IF_ERROR(Annotate(ForceNewCluster(storage_.directory(), settings_.advertise_peer_urls),
                                   "--force-new-cluster"));
  }
  CAIRN_RETURN_IF_ERROR(OpenStore());
  CAIRN_ASSIGN_OR_RETURN(raft::LogContents log, storage_.OpenLog(LogSegmentBytesOf(resources_)));
  auth_.IgnoreLoginsUpTo(log.last());
  CAIRN_ASSIGN_OR_RETURN(raft::RestoredState restored, storage_.Replay(std::move(log)));
  CAIRN_RETURN_IF_ERROR(CheckMembership());
  CAIRN_RETURN_IF_ERROR(storage_.directory().MarkComplete());
  MakeReplica(std::move(restored));
  CAIRN_RETURN_IF_ERROR(MakeTakeover());
  tracing_.emplace(settings_, storage_, replica_->metrics(), tls_.outbound());
  MakeTransport();
  backups_ = ScheduleBackups(settings_, storage_, *replica_);
  archive_.Start(settings_, storage_, *replica_);
  return StartServers();
}

absl::Status Member::OpenStore() {
  DatabaseOptions options = DatabaseOptionsOf(settings_, resources_);
  options.store.observer = archive_.observer();
  options.on_login = auth_.login_listener();
  CAIRN_RETURN_IF_ERROR(storage_.OpenStore(std::move(options)));
  membership_.emplace(database(), storage_.directory(), storage_.seen_peers());
  return CheckMembership();
}

absl::Status Member::CheckMembership() {
  CAIRN_RETURN_IF_ERROR(membership_->CheckNotRemoved());
  return CheckNotAnotherMember(*database().members(), storage_.identity().member, settings_);
}

void Member::MakeReplica(raft::RestoredState restored) {
  const raft::NodeId self = storage_.identity().member;
  raft::ReplicaOptions options = ReplicaOptionsOf(settings_, resources_, storage_.identity());
  options.lineage = &storage_.lineage();
  replica_ = std::make_unique<raft::ReplicaRuntime>(
      options, std::move(restored), storage_.TakeLog(), database().state_machine(),
      [this, self](const raft::Membership& membership) {
        return PeersOf(self, membership, *database().members(), storage_.seen_peers());
      },
      [this](const absl::Status& status) {
        if (absl::IsDataLoss(status))
          storage_.corruption_state().MarkCorrupt(CorruptionKind::kDamage, MessageOf(status));
        on_fatal_(status);
      },
      clock_);
  survey_.emplace(storage_, *replica_, tls_.outbound());
  as_root_ = std::make_unique<RootGroup>(*replica_, database());
  member_changes_ = std::make_unique<MemberChanges>(
      *replica_, [this] { return database().members(); },
      MemberChanges::Options{
          .max_learners = settings_.max_learners,
          .tls_credentials = tls_.outbound(),
          .authorize = [this](const Principal& principal) { return RequireRoot(database(), principal); }});
  disk_reporter_ = std::make_unique<DiskReporter>(*replica_, self, [this] { return database().alarms(); });
  state_comparison_ = std::make_unique<StateComparison>(
      *as_root_, storage_.divergence_detector(), storage_.corruption_state(),
      StateComparison::State{.digest = [this] { return database().digest(); },
                             .alarms = [this] { return database().alarms(); }},
      StateComparisonOptions{.self = self});
  quota_ = std::make_unique<Quota>(
      *as_root_, QuotaOptions{.bytes = static_cast<std::uint64_t>(settings_.quota_bytes), .self = self},
      [this] { return database().reader().sizes().allocated; }, [this] { return database().alarms(); });
  HubOptions watch_options = WatchOptionsOf(settings_, resources_);
  watch_options.files = &storage_.response_memory().files();
  hub_ = Hub::Create(database().reader(), MakeHeaderIdentity(), watch_options);
  database().SetFeed(hub_.get());
}

absl::Status Member::MakeTakeover() {
  if (!settings_.follow || database().follow_phase() == FollowPhase::kComplete) return absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(tls_.OpenEtcd(settings_));
  CAIRN_ASSIGN_OR_RETURN(
      takeover_,
      etcd::takeover::Takeover::Create(
          settings_, tls_.etcd(), *replica_, database(), *hub_,
          {.path = storage_.directory().store_path() + "/outgoing-etcd",
           .reserve_bytes = DatabaseOptionsOf(settings_, resources_).store.scratch_reserve_bytes}));
  database().SetFeed(&takeover_->feed());
  return absl::OkStatus();
}

MemberIdentity Member::MakeHeaderIdentity() {
  return {.cluster_id = storage_.identity().cluster.value(),
          .member_id = storage_.identity().member.value(),
          .raft_term = [replica = replica_.get()] { return replica->term().value(); }};
}

void Member::MakeTransport() {
  repair_server_.emplace(repair::Service::Dependencies{
      .cluster = storage_.identity().cluster,
      .self = storage_.identity().member,
      .group = *replica_,
      .database = database(),
      .corruption_state = storage_.corruption_state(),
      .seen_incarnation = std::bind_front(&SeenPeers::IncarnationOf, &storage_.seen_peers()),
      .read_committed = std::bind_front(&raft::ReplicaRuntime::ReadCommitted, replica_.get()),
      .lineage = &storage_.lineage()});
  peer_services_ = PeerServices::Create(ApiOptionsOf(settings_, resources_), MakeApiDependencies(*replica_));
  raft::TransportOptions options = TransportOptionsOf(settings_, resources_, storage_.identity());
  options.tls_credentials = tls_.outbound();
  options.lineage = &storage_.lineage();
  options.handle_unary = [this, services = peer_services_.get()](raft::UnaryRequest request) {
    const absl::Status served = api::CheckPhase(api::Surface::kPeerRpc, request.method, phase());
    if (!served.ok()) return request.respond(api::ToGrpcStatus(served), {});
    if (request.method == api::kDiagnosePath) return api_->diagnostics().ServePeer(std::move(request));
    if (request.method == repair::kRepairPath) return repair_server_->Serve(std::move(request));
    if (request.method == kSurveyPath) return survey_->Serve(std::move(request));
    services->Serve(std::move(request));
  };
  raft::StateMachine& machine = database().state_machine();
  raft::TransportHooks hooks;
  hooks.open_snapshot = [this, &machine]() -> absl::StatusOr<std::unique_ptr<raft::SnapshotSource>> {
    if (storage_.corruption_state().is_corrupt())
      return errors::Quarantined();  // Corruption must not spread to peers.
    return machine.OpenSnapshot();
  };
  hooks.receive_snapshot = [&machine](const raft::SnapshotMeta& meta, std::string_view manifest) {
    return machine.ReceiveSnapshot(meta, manifest);
  };
  using From = raft::TransportHooks::IncarnationFrom;
  hooks.record_incarnation = [this](raft::NodeId member, raft::Incarnation incarnation, From from) {
    return from == From::kMember ? storage_.seen_peers().Record(member, incarnation)
                                 : storage_.seen_peers().Replace(member, incarnation);
  };
  hooks.was_removed = [this](raft::NodeId member) { return database().members()->WasRemoved(member); };
  hooks.on_removed = [this](std::string_view reason) { membership_->OnRemovalReported(reason); };
  hooks.notice = [this](raft::TransportHooks::Severity severity, std::string_view message) {
    etcd_log_lines_.OnNotice(storage_.identity().member, message);
    severity == raft::TransportHooks::Severity::kWarning ? LogWarning(message) : LogInfo(message);
  };
  transport_ = std::make_unique<raft::Transport>(std::move(options), std::move(hooks));
}

ApiDependencies Member::MakeApiDependencies(raft::Group& group) {
  return {.group = group,
          .reader = database().reader(),
          .hub = *hub_,
          .identity = MakeHeaderIdentity(),
          .members = [this] { return database().members(); },
          .alarms = [this] { return AlarmsOfCurrentMembers(database()); },
          .when_compacted =
              [this](Revision revision, absl::AnyInvocable<void(absl::Status)> done) {
                database().WhenCompacted(revision, std::move(done));
              },
          .response_memory = &storage_.response_memory(),
          .member_changes = member_changes_.get(),
          .genesis = [this] { return schema::EncodeMembers(database().genesis()); },
          .is_learner = [this] { return membership_->IsLearner(); },
          .digest = [this](raft::Index index) -> std::optional<StateDigest> {
            if (index == raft::Index{0}) return database().digest();
            const std::optional<std::uint64_t> value = database().DigestAt(index);
            if (!value) return std::nullopt;
            return StateDigest{.index = index, .value = *value};
          },
          .corruption_state = &storage_.corruption_state(),
          .make_image = [this] { return database().MakeImage(); },
          .defragment =
              [this] { return storage_.Defragment([this] { archive_.ReleaseHistory(absl::Seconds(3)); }); },
          .quota = quota_.get(),
          .disk_free = [this] { return storage_.disk_monitor().free_bytes(); },
          .lease_counts = &database().lease_counts(),
          .replica_metrics = &replica_->metrics(),
          .transport_stats = [this] { return transport_->stats(); },
          .tls_sources =
              [this, etcd = tls_.etcd()] {
                return std::vector{tls_.client(), tls_.peer(),
                                   HasTakenOver(database().follow_phase()) ? nullptr : etcd};
              },
          .tracer = &tracing_->tracer(),
          .auth = auth_.Dependencies(database()),
          .cluster_version = [this] { return database().cluster_version(); },
          .check_members_support =
              [this](ClusterVersion version) {
                return CheckMembersSupport(version, *database().members(), storage_.identity().member,
                                           tls_.outbound());
              },
          .upstream = takeover_ ? &takeover_->upstream() : nullptr,
          .phase = [this] { return phase(); },
          .follow_state = [this] { return database().follow(); }};
}

// Binds both ports before starting the replica: an address in use is the likeliest start-up failure.
absl::Status Member::StartServers() {
  ApiOptions options = ListeningApiOptionsOf(settings_, resources_, tls_);
  options.add_details = [this](auto& details) {
    recovery::DescribeRepairs(repairs_, CanSelfRepair(), details);
    if (takeover_) takeover_->Describe(details);
    if (phase() == api::MemberPhase::kNoFlag) details.mutable_takeover()->set_lacks_flag(true);
    DescribeStorage(storage_, details);
    survey_->Describe(details);
    archive_.Describe(details);
    if (backups_ != nullptr) DescribeBackups(*settings_.backup, backups_->stats(), details);
  };
  options.add_metrics = [this](api::MetricFamilies& out) {
    AddNodeMetrics(resources_, backups_.get(), out);
    recovery::AddRepairMetrics(repairs_, /*in_progress=*/false, out);
    tracing_->AddMetrics(out);
    survey_->AddMetrics(out);
    archive_.AddMetrics(out);
    etcd::takeover::AddMigrationMetrics(database().follow_phase(), takeover_.get(), out);
  };
  absl::StatusOr<std::unique_ptr<ApiServer>> api =
      ApiServer::Start(std::move(options), MakeApiDependencies(takeover_ ? takeover_->group() : *replica_));
  if (!api.ok()) {
    return CannotListen(api.status(), "client port",
                        settings_.listen_metrics_urls.empty()
                            ? "listen-client-urls"
                            : "listen-client-urls or --listen-metrics-urls");
  }
  api_ = *std::move(api);
  CAIRN_RETURN_IF_ERROR(
      CannotListen(transport_->Start(*replica_, api::BatchScheduling()), "peer port", "listen-peer-urls"));
  auto peer_listener = ListenForPeers(settings_.listen_peer_urls, tls_.peer(), *transport_);
  if (!peer_listener.ok()) return CannotListen(peer_listener.status(), "peer port", "listen-peer-urls");
  peer_listener_ = *std::move(peer_listener);
  replica_->Start(*transport_);
  survey_->Start();
  if (takeover_) takeover_->Start();
  storage_.StartScrub();

  lease_expiry_ = std::make_unique<LeaseExpiry>(
      *replica_, [this] { return database().leases(); },
      LeaseExpiryOptions{.election_timeout = settings_.election_timeout, .wall_clock = RevisionClock::Read});
  auto_compaction_ = std::make_unique<AutoCompaction>(
      *as_root_, [this] { return database().reader().current_revision(); }, settings_.retention,
      clock_->Now());

  MemberInfo self;
  self.id = storage_.identity().member;
  self.name = settings_.name;
  self.client_urls = settings_.advertise_client_urls;
  self.peer_urls = settings_.advertise_peer_urls;
  self.incarnation = storage_.identity().incarnation;
  publisher_ =
      std::make_unique<Publisher>(*replica_, [this] { return database().members(); }, std::move(self));
  quarantine_.emplace(
      storage_.corruption_state(), *replica_,
      Quarantine::Options{
          .directory = storage_.directory().path(),
          .transfer_interval = 2 * settings_.election_timeout,
          .is_only_voter = [this] { return database().members()->IsOnlyVoter(storage_.identity().member); },
          .can_self_repair = [this] { return CanSelfRepair(); }});
  event_logger_.emplace(fmt::format("{}", fmt::join(TextsOf(settings_.listen_client_urls), ",")),
                        fmt::format("{}", fmt::join(TextsOf(settings_.listen_peer_urls), ",")));
  return absl::OkStatus();
}

// --- Run ---

absl::Status Member::Step(steady_clock::time_point now) {
  api_->diagnostics().Step(now);
  tracing_->Step(now);
  CAIRN_RETURN_IF_ERROR(membership_->Step(*replica_));
  CAIRN_RETURN_IF_ERROR(survey_->Step(transport_->stats()));
  if (tls_.Step(now)) transport_->RedialTls();
  auth_.Step(database());
  if (Runs(BackgroundJob::kStateComparison)) state_comparison_->Step(now);
  repair_server_->Step(now);
  if (settings_.self_repair && storage_.corruption_state().is_corrupt() && !majority_monitor_)
    majority_monitor_.emplace(database(), storage_.identity(), repairs_, tls_.outbound(), storage_.lineage());
  if (settings_.as_etcd)
    etcd_log_lines_.Step({.ready = IsReady(), .split_history = !storage_.lineage().splits().empty()},
                         transport_->stats(), now);
  event_logger_->LogChanges(replica_->status(), replica_->metrics().snapshots_installed);
  RevisionClock::Track();
  archive_.Step(IsReadyForBackups());
  // The remaining steps propose entries based on local state, so a corrupt member skips them.
  if (!quarantine_->CheckIntact(now)) return absl::OkStatus();
  if (Runs(BackgroundJob::kPublication))
    CAIRN_RETURN_IF_ERROR(Annotate(publisher_->Step(now), "the cluster rejects this member"));
  if (Runs(BackgroundJob::kPermissionCleanup)) auth_.RevokeEmptyKeyPermissions(database(), *as_root_);
  if (Runs(BackgroundJob::kLeaseClock)) lease_expiry_->Step(now);
  if (Runs(BackgroundJob::kPromotion)) member_changes_->PromoteJoiningMembers();
  CAIRN_RETURN_IF_ERROR(StepTakeover(now));
  if (Runs(BackgroundJob::kAutoCompaction)) auto_compaction_->Step(now);
  if (Runs(BackgroundJob::kSpaceChecks)) {
    quota_->Step();
    CheckDiskSpace();
  }
  if (backups_ != nullptr && IsReadyForBackups()) backups_->Begin();
  return absl::OkStatus();
}

absl::Status Member::StepTakeover(steady_clock::time_point now) {
  if (HasTakenOver(database().follow_phase())) tls_.CloseEtcd();
  if (takeover_) return takeover_->CheckUsable();
  if (SuspendsExpiry(database().follow_phase()) && now >= next_follow_warning_) {
    // Not fatal: the cluster may have taken over in entries that this member has yet to apply.
    next_follow_warning_ = now + std::chrono::seconds(10);
    LogWarning("the takeover from etcd is not complete: restart this member with --follow-etcd");
    replica_->TransferLeadership(std::nullopt, [](const absl::Status& /*status*/) {});
  }
  return absl::OkStatus();
}

void Member::CheckDiskSpace() {
  const bool low = storage_.disk_monitor().Step();
  disk_reporter_->Step(low);
  if (low == std::exchange(disk_is_low_, low)) return;
  const std::string free = fmt::to_string(storage_.disk_monitor().free_bytes());
  if (low) {
    LogWarning(
        "the disk is low on space: free some; puts are rejected unless a majority of voters has free space",
        {{"free_bytes", free}});
  } else {
    LogInfo("the disk has free space again", {{"free_bytes", free}});
  }
}

// --- Stop ---

// Runs while the API still serves, so that requests arriving meanwhile are forwarded to the new leader.
void Member::TransferLeadership(steady_clock::time_point deadline) {
  const raft::GroupStatus status = replica_->status();
  if (!status.is_leader() || status.config.voters.size() < 2) return;
  if (member_changes_->TransferLeadership(absl::Now() + absl::FromChrono(deadline - steady_clock::now()))) {
    LogInfo("transferred leadership");
  } else {
    LogWarning("could not transfer leadership; the others will elect a leader");
  }
}

absl::Status Member::Stop(milliseconds timeout) {
  stopped_ = true;
  if (backups_ != nullptr) backups_->Cancel();
  storage_.StopScrub();
  majority_monitor_.reset();
  if (repair_server_) repair_server_->Stop();
  const steady_clock::time_point deadline = steady_clock::now() + timeout;
  const bool graceful = timeout.count() > 0;
  if (graceful) archive_.Flush();  // The other members may be stopping too.
  if (replica_ != nullptr && graceful)
    TransferLeadership(std::min(deadline, steady_clock::now() + 4 * settings_.election_timeout));
  // A physical Compact may wait for minutes. Failing the wait does not cancel the compaction.
  if (storage_.has_database()) database().CancelWaiters(errors::Stopped());
  if (api_ != nullptr) api_->Drain(deadline);
  if (graceful) archive_.Flush();  // A sole voter still leads.
  if (takeover_) takeover_->Stop();
  if (member_changes_ != nullptr) member_changes_->Stop();
  if (replica_ != nullptr) {
    const auto left = std::chrono::duration_cast<milliseconds>(deadline - steady_clock::now());
    replica_->Stop({.transfer_leadership = graceful, .timeout = std::max(left, milliseconds(0))});
  }
  // Sends the responses that the replica completed while stopping, then closes the connections.
  if (api_ != nullptr) api_->Shutdown();
  lease_expiry_.reset();
  auto_compaction_.reset();
  publisher_.reset();
  if (quarantine_) quarantine_->PersistFinding();  // Corruption may be the cause of this shutdown.
  quarantine_.reset();
  peer_listener_.reset();
  if (transport_ != nullptr) transport_->Stop();
  api_.reset();
  transport_.reset();
  peer_services_.reset();
  repair_server_.reset();
  survey_.reset();
  tracing_.reset();
  quota_.reset();
  backups_.reset();
  archive_.Stop();
  absl::Status closed;
  if (storage_.has_database()) {
    database().SetFeed(nullptr);
    closed = database().Close();
  }
  archive_.ReleaseHistory(absl::ZeroDuration());
  takeover_.reset();
  hub_.reset();
  member_changes_.reset();
  replica_.reset();
  storage_.Release();
  return closed;
}

}  // namespace

absl::StatusOr<std::unique_ptr<Node>> Node::Start(const Settings& settings, const Resources& resources,
                                                  std::shared_ptr<const raft::NodeClock> clock,
                                                  const RepairHistory& repairs, FatalCallback on_fatal) {
  auto node = std::make_unique<Member>(settings, resources, std::move(clock), repairs, std::move(on_fatal));
  CAIRN_RETURN_IF_ERROR(node->Start());
  return node;
}

absl::Status RepairMember(const Settings& settings, const Resources& resources, recovery::Damage damage,
                          recovery::IfRepairFails if_fails, RepairHistory& history) {
  NodeTls tls;
  const auto open_environment = [&]() -> absl::StatusOr<recovery::RepairEnvironment> {
    CAIRN_ASSIGN_OR_RETURN(tls, NodeTls::Open(settings));
    return recovery::RepairEnvironment{
        .api = ListeningApiOptionsOf(settings, resources, tls),
        .database = DatabaseOptionsOf(settings, resources),
        .peer_credentials = tls.outbound(),
        .reload_tls = [&tls] { static_cast<void>(tls.Step(steady_clock::now())); }};
  };
  return recovery::RepairOffline(settings, open_environment, std::move(damage), if_fails, history);
}

}  // namespace cairn::kv::node
