#include "kv/node/node.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <ranges>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "kv/api/port/net/batch_scheduling.h"
#include "kv/api/port/peer/peer_port_server.h"
#include "kv/api/rpc/peer_call.h"
#include "kv/api/server.h"
#include "kv/api/services/services.h"
#include "kv/apply/database.h"
#include "kv/datadir/data_directory.h"
#include "kv/datadir/identity.h"
#include "kv/datadir/storage_guard.h"
#include "kv/lease/lessor.h"
#include "kv/membership/empty_founder.h"
#include "kv/membership/force_new_cluster.h"
#include "kv/membership/member_changes.h"
#include "kv/membership/membership_monitor.h"
#include "kv/membership/stored_member.h"
#include "kv/model/errors.h"
#include "kv/model/member_health.h"
#include "kv/model/monotonic_time.h"
#include "kv/node/etcd_log_lines.h"
#include "kv/node/node_auth.h"
#include "kv/node/node_options.h"
#include "kv/node/node_storage.h"
#include "kv/node/node_tls.h"
#include "kv/node/parts/parts.h"
#include "kv/node/ports.h"
#include "kv/store/schema/schema.h"
#include "kv/telemetry/log/event_logger.h"
#include "kv/telemetry/log/log.h"
#include "kv/watch/hub.h"
#include "raft/base/join_text.h"
#include "raft/base/status.h"
#include "raft/log/entropy.h"
#include "raft/log/full_disk.h"
#include "raft/replica/runtime/runtime.h"
#include "raft/transport/transport.h"

namespace cairn::kv::node {
namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

// The state keeps a quarantined member listed after its removal, and no `alarm disarm` clears that.
std::shared_ptr<const Alarms> AlarmsOfCurrentMembers(KvDatabase& database) {
  std::shared_ptr<const Alarms> alarms = database.alarms();
  if (alarms->quarantined.empty()) return alarms;
  const auto members = database.members();
  auto current = std::make_shared<Alarms>(*alarms);
  std::erase_if(current->quarantined, [&](raft::NodeId id) { return members->WasRemoved(id); });
  return current;
}

class RunningNode final : public Node {
 public:
  RunningNode(const Settings& settings, const Resources& resources,
              std::shared_ptr<const raft::NodeClock> clock, Ports& ports, std::unique_ptr<Features> features,
              FatalCallback on_fatal)
      : settings_(settings),
        resources_(resources),
        clock_(std::move(clock)),
        on_fatal_(std::move(on_fatal)),
        ports_(ports),
        features_(std::move(features)) {}

  ~RunningNode() override {
    if (!stopped_) Stop(milliseconds(0)).IgnoreError();
  }

  absl::Status Start(const std::optional<AdmittedMember>& admission);
  absl::Status Step(steady_clock::time_point now) override;
  absl::Status Stop(milliseconds timeout) override;
  [[nodiscard]] bool IsReady() const override {
    return replica_->status().leader && std::ranges::all_of(parts_, &Part::IsReady);
  }

 private:
  [[nodiscard]] KvDatabase& database() const { return storage_.database(); }

  absl::Status OpenStore();
  absl::Status CheckMembership();
  absl::Status CheckFounding();
  void MakeReplica(raft::RestoredState restored);
  absl::Status MakeParts();
  absl::Status StartServers(const Ports::Listeners& listeners);

  void TransferLeadership(steady_clock::time_point deadline);

  [[nodiscard]] ApiDependencies MakeApiDependencies();
  void MakeBackend(const Ports::Listeners& listeners);
  void Describe(cairn::v1::MemberDetails& details) const;
  [[nodiscard]] MemberIdentity MakeHeaderIdentity();
  void MakeTransport();

  const Settings settings_;
  const Resources resources_;
  const std::shared_ptr<const raft::NodeClock> clock_;

  const FatalCallback on_fatal_;
  Ports& ports_;
  NodeTls& tls_ = ports_.tls();

  // In construction order; each component uses only those above it.
  EtcdLogLines etcd_log_lines_;
  JobTracker jobs_;

  NodeAuth auth_;
  const std::unique_ptr<Features> features_;
  NodeStorage storage_{settings_, ApiOptionsOf(settings_, resources_).max_response_bytes_in_flight};
  std::optional<StorageGuard> storage_guard_;
  std::optional<MembershipMonitor> membership_;
  std::optional<EmptyFounder> empty_founder_;
  Lessor lessor_{{.state = [this] { return database().leases(); },
                  .is_intact = [this] { return !storage_.corruption_state().is_corrupt(); },
                  .wall_clock = RevisionClock::Read,
                  .claim_space = [this](LeaseId id) { return storage_.expiry_claims().TryClaim(id); }}};
  std::unique_ptr<raft::ReplicaRuntime> replica_;
  std::unique_ptr<MemberChanges> member_changes_;
  std::unique_ptr<Hub> hub_;
  std::optional<PartContext> context_;
  std::vector<std::unique_ptr<Part>> parts_;  // Constant while a port is open.
  std::unique_ptr<api::Backend> backend_;
  std::unique_ptr<raft::Transport> transport_;
  std::unique_ptr<ApiServer> api_;
  std::unique_ptr<api::PeerPortServer> peer_server_;

  std::optional<EventLogger> event_logger_;
  bool stopped_ = false;
};

// --- Start ---

absl::Status RunningNode::Start(const std::optional<AdmittedMember>& admission) {
  std::optional<files::ScopedNeed> need(files::Need::kVital);
  // Before a self-signed certificate or an audit log is written there.
  CAIRN_RETURN_IF_ERROR(DataDirectory::CheckNotForeign(settings_.data_directory, settings_.log_directory,
                                                       settings_.etcd_directory));
  CAIRN_RETURN_IF_ERROR(ports_.OpenTls());
  CAIRN_RETURN_IF_ERROR(auth_.Open(settings_));
  CAIRN_RETURN_IF_ERROR(features_->Open(settings_));
  CAIRN_RETURN_IF_ERROR(storage_.OpenDirectory(tls_.outbound(), admission));
  storage_guard_.emplace(storage_.directory().Pin(), on_fatal_);
  CAIRN_RETURN_IF_ERROR(ApplyForceFlag(storage_.directory(), settings_));
  auth_.SetCluster(storage_.identity().cluster);
  CAIRN_RETURN_IF_ERROR(OpenStore());
  CAIRN_ASSIGN_OR_RETURN(raft::LogContents log, storage_.OpenLog(LogSegmentBytesOf(resources_)));
  auth_.IgnoreLoginsUpTo(log.last());
  CAIRN_ASSIGN_OR_RETURN(raft::RestoredState restored, storage_.Replay(std::move(log)));
  CAIRN_RETURN_IF_ERROR(CheckMembership());
  CAIRN_RETURN_IF_ERROR(storage_.directory().MarkComplete());
  need.reset();
  empty_founder_.emplace(settings_, storage_.identity(), storage_.lineage(), restored);
  MakeReplica(std::move(restored));
  CAIRN_RETURN_IF_ERROR(MakeParts());
  // Before the replica starts: an address in use is the likeliest failure of a start.
  CAIRN_ASSIGN_OR_RETURN(const Ports::Listeners listeners, ports_.HandOver());
  MakeBackend(listeners);
  MakeTransport();
  return StartServers(listeners);
}

absl::Status RunningNode::OpenStore() {
  DatabaseOptions options = DatabaseOptionsOf(settings_, resources_);
  options.store.observer = features_->store_observer();
  options.on_login = auth_.login_listener();
  CAIRN_RETURN_IF_ERROR(storage_.OpenStore(std::move(options)));
  membership_.emplace(database(), storage_.directory(), storage_.seen_peers());
  return CheckMembership();
}

absl::Status RunningNode::CheckMembership() {
  CAIRN_RETURN_IF_ERROR(membership_->CheckNotRemoved());
  return CheckNotAnotherMember(*database().members(), storage_.identity().member, settings_);
}

absl::Status RunningNode::CheckFounding() {
  const std::string evidence = empty_founder_->evidence();
  return evidence.empty() ? absl::OkStatus() : MarkIdentityLost(MarkAsCopy(storage_.directory(), evidence));
}

void RunningNode::MakeReplica(raft::RestoredState restored) {
  const raft::NodeId self = storage_.identity().member;
  raft::ReplicaOptions options = ReplicaOptionsOf(settings_, resources_, storage_.identity());
  options.lineage = &storage_.lineage();
  options.service = &lessor_;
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
  member_changes_ = std::make_unique<MemberChanges>(
      *replica_, [this] { return database().members(); },
      MemberChanges::Options{
          .max_learners = settings_.max_learners,
          .needs_started_quorum = settings_.strict_reconfig_check,
          .tls_credentials = tls_.outbound(),
          .authorize = [this](const Principal& principal) { return RequireRoot(database(), principal); },
          .choose_successor = [this] { return context_->choose_successor(); }});
  HubOptions watch_options = WatchOptionsOf(settings_, resources_);
  watch_options.files = &storage_.response_memory().files();
  hub_ = Hub::Create(database().reader(), MakeHeaderIdentity(), watch_options);
  database().SetFeed(hub_.get());
}

absl::Status RunningNode::MakeParts() {
  PartContext& context =
      context_.emplace(PartContext{.settings = settings_,
                                   .resources = resources_,
                                   .tls = tls_,
                                   .storage = storage_,
                                   .replica = *replica_,
                                   .watchers = *hub_,
                                   .jobs = jobs_,
                                   .run = raft::RunId{RandomNonZero()},
                                   .describe = std::bind_front(&RunningNode::Describe, this)});
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<Part> supervision, MakeSupervision(context, *member_changes_));
  parts_.push_back(std::move(supervision));
  parts_.push_back(MakeClockComparison(context));
  parts_.push_back(MakeTracing(context));
  parts_.push_back(MakeJobs(context, auth_, *member_changes_));
  parts_.push_back(MakeSpaceJobs(context, clock_->Now()));
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<Part> root_password, MakeRootPassword(context));
  parts_.push_back(std::move(root_password));
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<Part> peer_admission, MakePeerAdmission(context));
  parts_.push_back(std::move(peer_admission));
  return features_->AddParts(context, parts_);
}

MemberIdentity RunningNode::MakeHeaderIdentity() {
  return {
      .cluster_id = storage_.identity().cluster.value(),
      .member_id = storage_.identity().member.value(),
      .raft_term = [replica = replica_.get()] { return replica->term().value(); },
      .leader_id = [replica = replica_.get()] { return replica->leader().value_or(raft::NodeId{}).value(); }};
}

void RunningNode::MakeTransport() {
  raft::TransportOptions options = TransportOptionsOf(settings_, resources_, storage_.identity());
  options.tls_credentials = tls_.outbound();
  options.lineage = &storage_.lineage();
  options.run = context_->run;
  const std::vector<std::string>& urls = settings_.advertise_peer_urls;
  if (urls.empty() || !database().members()->HasPeerUrl(urls.front(), {}))
    options.token_checksum = settings_.token_checksum;
  options.handle_unary = std::bind_front(api::ServePeerCall, std::ref(*backend_));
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
  hooks.on_hello = [this](const raft::Hello& hello) {
    empty_founder_->OnHello(hello, *database().members());
  };
  hooks.tag_of = [this](raft::NodeId id) { return empty_founder_->TagOf(id, *database().members()); };
  hooks.admits_run = context_->admits_run;
  hooks.was_removed = [this](raft::NodeId member) { return database().members()->WasRemoved(member); };
  hooks.on_removed = [this](std::string_view reason) { membership_->OnRemovalReported(reason); };
  using Topic = raft::TransportHooks::Topic;
  hooks.notice = [this](raft::TransportHooks::Severity severity, Topic topic, std::string_view message) {
    if (topic == Topic::kRejectedByOtherCluster) etcd_log_lines_.OnRejectedByOtherCluster();
    // A successor listens at its predecessor's URL before it has replaced that member.
    if (settings_.self_managed && topic == Topic::kOtherMemberAtUrl) return LogDebug(message);
    severity == raft::TransportHooks::Severity::kWarning ? LogWarning(message) : LogInfo(message);
  };
  transport_ = std::make_unique<raft::Transport>(std::move(options), std::move(hooks));
  context_->transport = transport_.get();
}

ApiDependencies RunningNode::MakeApiDependencies() {
  KvDatabase* const store = &database();
  ApiDependencies api{.group = *context_->client_group,
                      .reader = store->reader(),
                      .hub = *hub_,
                      .identity = MakeHeaderIdentity(),
                      .members = [store] { return store->members(); },
                      .alarms = [store] { return AlarmsOfCurrentMembers(*store); },
                      .corruption_state = &storage_.corruption_state(),
                      .response_memory = &storage_.response_memory(),
                      .auth = auth_.Dependencies(*store)};
  api.cluster = {.changes = member_changes_.get(),
                 .genesis = [store] { return schema::EncodeMembers(store->genesis()); },
                 .is_learner = [this] { return membership_->IsLearner(); },
                 .version = [store] { return store->cluster_version(); }};
  api.maintenance = {
      .when_compacted = std::bind_front(&KvDatabase::WhenCompacted, store),
      .digest = [store](raft::Index index) -> std::optional<StateDigest> {
        if (index == raft::Index{0}) return store->digest();
        const std::optional<std::uint64_t> value = store->DigestAt(index);
        if (!value) return std::nullopt;
        return StateDigest{.index = index, .value = *value};
      },
      .is_unconfirmed_copy = [store] { return store->is_unconfirmed_copy(); },

      .defragment =
          [this] { return storage_.Defragment([this] { features_->ReleaseHistory(absl::Seconds(3)); }); },
      .disk_free = [this] { return storage_.disk_monitor().free_bytes(); }};
  api.metrics = {.lease_counts = &store->lease_counts(),
                 .replica = &replica_->metrics(),
                 .transport = [this] { return transport_->stats(); },
                 .tls_sources = [this] { return std::vector{tls_.client(), tls_.peer()}; }};
  api.prefix_quotas = [store] { return store->quotas(); };
  if (context_->client_group != replica_.get()) api.own_group = replica_.get();
  api.client_gate = api.peer_gate = context_->gate;
  for (const auto& part : parts_) part->Extend(api);
  return api;
}

void RunningNode::Describe(cairn::v1::MemberDetails& details) const {
  DescribeStorage(storage_, details);
  DescribePlatform(details);
  details.set_clients_open_peer_port(auth_.clients_pass_as_peers() && database().auth()->enabled);
  for (const auto& part : parts_) part->Describe(details);
}

void RunningNode::MakeBackend(const Ports::Listeners& listeners) {
  ApiOptions options = ApiOptionsOf(settings_, resources_);
  options.listen = listeners.clients;
  options.listen_probes = listeners.probes;
  options.add_metrics = [this](api::MetricFamilies& out) {
    out.Gauge("cairn_memory_limit_bytes",
              "Memory limit that caches and budgets are sized for; 0 without one.",
              static_cast<double>(resources_.memory_bytes.value_or(0)));
    out.Gauge("cairn_cpu_cores",
              "Cores that thread counts are sized for, from --cores or CPU affinity, cgroup quota and memory "
              "limit.",
              resources_.cores);
    for (const auto& part : parts_) part->AddMetrics(out);
  };
  backend_ = std::make_unique<api::Backend>(std::move(options), MakeApiDependencies());
  api::AddCoreMethods(backend_->methods);
  for (const auto& part : parts_) part->Register(*backend_);
}

absl::Status RunningNode::StartServers(const Ports::Listeners& listeners) {
  CAIRN_ASSIGN_OR_RETURN(api_, ApiServer::Start(*backend_));
  transport_->Start(*replica_, api::BatchScheduling());
  auto peer_server = api::PeerPortServer::Start(
      {.acceptor = listeners.peers,
       .max_message_bytes = transport_->max_receive_bytes(),
       .keepalive_timeout = std::max(milliseconds(3000), 2 * settings_.election_timeout),
       .accept = std::bind_front(&raft::Transport::Accept, transport_.get())});
  if (!peer_server.ok()) return Annotate(peer_server.status(), "peer port");
  peer_server_ = *std::move(peer_server);
  if (empty_founder_->ShouldListen(*database().members()))
    std::this_thread::sleep_for(EmptyFounder::kListenTime);
  CAIRN_RETURN_IF_ERROR(CheckFounding());
  replica_->Start(*transport_);
  for (const auto& part : parts_) part->Start();
  storage_.StartScrub();
  event_logger_.emplace(JoinText(TextsOf(settings_.listen_client_urls), ","),
                        JoinText(TextsOf(settings_.listen_peer_urls), ","));
  return absl::OkStatus();
}

// --- Run ---

absl::Status RunningNode::Step(steady_clock::time_point now) {
  jobs_.Enter("recording the membership");
  CAIRN_RETURN_IF_ERROR(membership_->Step(*replica_));
  CAIRN_RETURN_IF_ERROR(CheckFounding());
  const raft::TransportStats transport = transport_->stats();
  jobs_.Enter("reloading the TLS files");
  if (tls_.Step(now)) transport_->RedialTls();
  jobs_.Enter("logging");
  auth_.Step(database());
  if (settings_.as_etcd)
    etcd_log_lines_.Step({.ready = IsReady(), .split_history = !storage_.lineage().splits().empty()},
                         transport, now);
  event_logger_->LogChanges(replica_->status(), replica_->metrics().snapshots_installed);
  RevisionClock::Track();
  const Part::Tick tick{.now = now, .ready = IsReady(), .transport = transport};
  for (const auto& part : parts_) {
    jobs_.Enter("a periodic job");
    absl::Status status = part->Step(tick);
    if (status.ok()) continue;
    CAIRN_RETURN_IF_ERROR(membership_->CheckNotRemoved());  // A removal may be the cause.
    return status;
  }
  jobs_.Enter("the main loop");
  return absl::OkStatus();
}

// --- Stop ---

// Runs while the API still serves, so that requests arriving meanwhile are forwarded to the new leader.
void RunningNode::TransferLeadership(steady_clock::time_point deadline) {
  const raft::GroupStatus status = replica_->status();
  if (!status.is_leader() || status.config.voters.size() < 2) return;
  if (member_changes_->TransferLeadership(MonotonicNow() +
                                          absl::FromChrono(deadline - steady_clock::now()))) {
    LogInfo("transferred leadership");
  } else {
    LogWarning("could not transfer leadership; the others will elect a leader");
  }
}

absl::Status RunningNode::Stop(milliseconds timeout) {
  stopped_ = true;
  storage_.StopScrub();

  const steady_clock::time_point deadline = steady_clock::now() + timeout;
  const bool graceful = timeout.count() > 0;
  files::StopWaitingAt(deadline - timeout / 2);  // The log has what such writes lack.
  const auto stop_parts = [&](Part::Stage stage) {
    for (const auto& part : std::views::reverse(parts_)) part->Stop(stage, graceful);
  };
  stop_parts(Part::Stage::kServing);
  if (replica_ != nullptr && graceful) TransferLeadership(deadline - timeout / 2);
  // A physical Compact may wait for minutes. Failing the wait does not cancel the compaction.
  if (storage_.has_database()) database().CancelWaiters(errors::Stopped());
  if (api_ != nullptr) api_->Drain(deadline);
  stop_parts(Part::Stage::kClientsDrained);
  if (member_changes_ != nullptr) member_changes_->Stop();
  if (replica_ != nullptr) {
    const auto left = std::chrono::duration_cast<milliseconds>(deadline - steady_clock::now());
    replica_->Stop({.transfer_leadership = graceful, .timeout = std::max(left, milliseconds(0))});
  }
  // Sends the responses that the replica completed while stopping, then closes the connections.
  if (api_ != nullptr) api_->Shutdown();
  stop_parts(Part::Stage::kReplicaStopped);
  if (transport_ != nullptr) transport_->BeginStop();
  if (peer_server_ != nullptr) peer_server_->Close();
  if (transport_ != nullptr) transport_->Stop();
  peer_server_.reset();
  api_.reset();
  backend_.reset();
  transport_.reset();

  if (storage_.has_database()) database().SetFeed(nullptr);
  while (!parts_.empty()) parts_.pop_back();
  absl::Status closed = storage_.has_database() ? database().Close() : absl::OkStatus();
  features_->ReleaseHistory(absl::ZeroDuration());
  hub_.reset();
  member_changes_.reset();
  replica_.reset();
  storage_guard_.reset();
  storage_.Release();
  files::StopWaitingAt(steady_clock::time_point::max());
  return closed;
}

}  // namespace

absl::StatusOr<std::unique_ptr<Node>> Node::Start(const Settings& settings, const Resources& resources,
                                                  std::shared_ptr<const raft::NodeClock> clock, Ports& ports,
                                                  std::unique_ptr<Features> features,
                                                  const std::optional<AdmittedMember>& admission,
                                                  FatalCallback on_fatal) {
  auto node = std::make_unique<RunningNode>(settings, resources, std::move(clock), ports, std::move(features),
                                            std::move(on_fatal));
  CAIRN_RETURN_IF_ERROR(node->Start(admission));
  return node;
}

}  // namespace cairn::kv::node
