#include "kv/node/node.h"

#include <absl/synchronization/mutex.h>
#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "kv/api/server.h"
#include "kv/api/services/peer_services.h"
#include "kv/apply/database.h"
#include "kv/cluster/member_changes.h"
#include "kv/cluster/version_check.h"
#include "kv/datadir/data_directory.h"
#include "kv/datadir/finding_file.h"
#include "kv/datadir/identity.h"
#include "kv/datadir/seen_peers.h"
#include "kv/integrity/digest_court.h"
#include "kv/integrity/fitness.h"
#include "kv/integrity/scrub.h"
#include "kv/integrity/state_comparison.h"
#include "kv/lease/expiry.h"
#include "kv/model/errors.h"
#include "kv/node/disk_watch.h"
#include "kv/node/force_new_cluster.h"
#include "kv/node/join.h"
#include "kv/node/log.h"
#include "kv/node/news.h"
#include "kv/node/node_auth.h"
#include "kv/node/node_options.h"
#include "kv/node/node_tls.h"
#include "kv/node/peer_listener.h"
#include "kv/node/peers_of.h"
#include "kv/node/publisher.h"
#include "kv/node/scrubbed_log.h"
#include "kv/node/stored_member.h"
#include "kv/node/withdrawal.h"
#include "kv/space/auto_compaction.h"
#include "kv/space/disk_report.h"
#include "kv/space/quota.h"
#include "kv/store/schema.h"
#include "kv/watch/hub.h"
#include "raft/base/status.h"
#include "raft/log/entropy.h"
#include "raft/log/posix_disk.h"
#include "raft/log/recovery.h"
#include "raft/log/segmented_log.h"
#include "raft/replica/reconcile.h"
#include "raft/replica/runtime.h"
#include "raft/transport/transport.h"

namespace cairn::node {
namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

constexpr char kRemoval[] = "cairn/removal";  // The payload of TellsOfRemoval().

std::string Hex(std::uint64_t id) { return fmt::format("{:x}", id); }

absl::Status CannotListen(const absl::Status& status, std::string_view port, std::string_view flag) {
  if (!absl::IsUnavailable(status)) return Annotate(status, port);
  return {status.code(), fmt::format("{}: {}; stop what uses it (ss -ltnp names it), or give other --{}",
                                     port, MessageOf(status), flag)};
}

class Member final : public Node {
 public:
  Member(const Settings& settings, std::shared_ptr<const raft::NodeClock> clock, FatalCallback on_fatal)
      : settings_(settings),
        clock_(std::move(clock)),
        on_fatal_(std::move(on_fatal)),
        bootstrap_(MakeBootstrap(settings)) {}

  ~Member() override {
    if (!stopped_) Stop(milliseconds(0)).IgnoreError();
  }

  absl::Status Start();
  absl::Status Step(steady_clock::time_point now) override;
  absl::Status Stop(milliseconds patience) override;
  [[nodiscard]] bool IsReady() const override {
    return replica_->status().leader && (publisher_->done() || fitness_.lost());
  }

 private:
  absl::Status OpenDirectory();
  absl::Status OpenStore();
  absl::StatusOr<raft::RestoredState> OpenLog();
  void MakeReplica(raft::RestoredState restored);
  absl::Status StartServers();
  absl::Status RecordIncarnations();
  absl::Status NoteMembers();
  [[nodiscard]] bool IsLearnerIn(const kv::Members& members) const;
  absl::Status CheckNotRemoved();
  absl::Status Defragment();
  void WatchDisk();
  void StartScrub();
  void HandOver(steady_clock::time_point deadline);

  [[nodiscard]] kv::ApiDependencies MakeApiDependencies();
  [[nodiscard]] kv::MemberIdentity MakeHeaderIdentity();
  void MakeTransport();

  const Settings settings_;
  const std::shared_ptr<const raft::NodeClock> clock_;
  const FatalCallback on_fatal_;
  Bootstrap bootstrap_;  // From the flags, or from the cluster that this member joins.

  // In the order in which they are made; each uses only what stands above it.
  NodeTls tls_;
  NodeAuth auth_;
  std::unique_ptr<DataDirectory> directory_;
  std::unique_ptr<DiskWatch> disk_watch_;
  std::unique_ptr<SeenPeers> seen_peers_;
  kv::AnswerMemory answers_{kv::ApiOptions().max_response_bytes_in_flight};
  kv::Fitness fitness_;
  std::unique_ptr<kv::DigestCourt> court_;
  std::unique_ptr<kv::KvDatabase> database_;
  std::unique_ptr<raft::PosixDisk> log_disk_;
  std::unique_ptr<raft::SegmentedLog> log_;  // Until the replica has it.
  std::unique_ptr<raft::ReplicaRuntime> replica_;
  std::unique_ptr<raft::Group> as_root_;
  std::unique_ptr<kv::MemberChanges> member_changes_;
  std::unique_ptr<kv::DiskReport> disk_report_;
  std::unique_ptr<kv::Quota> quota_;
  std::unique_ptr<kv::StateComparison> state_comparison_;
  std::unique_ptr<kv::Scrub> scrub_;
  std::unique_ptr<kv::Hub> hub_;
  std::unique_ptr<kv::PeerServices> peer_services_;
  std::unique_ptr<raft::Transport> transport_;
  std::unique_ptr<kv::ApiServer> api_;
  std::unique_ptr<kv::api::Acceptor> peer_listener_;
  std::unique_ptr<Publisher> publisher_;
  std::optional<Withdrawal> withdrawal_;
  std::optional<News> news_;
  std::unique_ptr<kv::LeaseExpiry> lease_expiry_;
  std::unique_ptr<kv::AutoCompaction> auto_compaction_;
  std::shared_ptr<const kv::Members> seen_members_;  // As the replica last heard of them.
  bool disk_is_low_ = false;                         // As last logged.
  bool stopped_ = false;

  std::atomic<bool> is_learner_{true};  // As last seen by Step().
  absl::Mutex removal_mu_;
  std::string removal_ ABSL_GUARDED_BY(removal_mu_);  // What another member said of it; empty: nothing.
};

// --- Start ---

absl::Status Member::Start() {
  // Before a self-signed certificate or an audit log is written there.
  CAIRN_RETURN_IF_ERROR(DataDirectory::CheckNotForeign(settings_.data_directory, settings_.log_directory,
                                                       settings_.etcd_directory));
  CAIRN_ASSIGN_OR_RETURN(tls_, NodeTls::Open(settings_));
  CAIRN_RETURN_IF_ERROR(auth_.Open(settings_));
  CAIRN_RETURN_IF_ERROR(OpenDirectory());
  if (settings_.force_new_cluster) {
    CAIRN_RETURN_IF_ERROR(
        Annotate(ForceNewCluster(*directory_, settings_.advertise_peer_urls), "--force-new-cluster"));
  }
  CAIRN_RETURN_IF_ERROR(OpenStore());
  CAIRN_ASSIGN_OR_RETURN(raft::RestoredState restored, OpenLog());
  CAIRN_RETURN_IF_ERROR(directory_->MarkComplete());
  MakeReplica(std::move(restored));
  MakeTransport();
  return StartServers();
}

absl::Status Member::OpenDirectory() {
  const auto as_told = [this] {
    return Identity{.cluster = bootstrap_.cluster,
                    .member = bootstrap_.self,
                    .incarnation = raft::Incarnation{RandomNonZero()}};
  };
  DataDirectory::Wanted wanted{.path = settings_.data_directory,
                               .log_path = settings_.log_directory,
                               .identity = as_told(),
                               .ask = nullptr};
  if (settings_.joins) {
    wanted.ask = [this, as_told]() -> absl::StatusOr<Identity> {
      absl::StatusOr<Bootstrap> joined = AskToJoin(settings_, tls_.outbound());
      if (!joined.ok()) return Annotate(joined.status(), "cannot join the cluster");
      bootstrap_ = *std::move(joined);
      return as_told();
    };
  }
  CAIRN_ASSIGN_OR_RETURN(directory_, DataDirectory::Open(wanted));
  // It gives up the reserve of an earlier life: on a disk that is full, opening store and log needs the room.
  disk_watch_ = std::make_unique<DiskWatch>(DiskWatchOptions{.data_directory = directory_->path(),
                                                             .log_directory = directory_->log_path(),
                                                             .low_bytes = settings_.disk_low_bytes,
                                                             .reserve_bytes = settings_.disk_reserve_bytes});
  absl::StatusOr<std::unique_ptr<SeenPeers>> seen_peers = SeenPeers::Open(directory_->path());
  if (!seen_peers.ok()) return Annotate(seen_peers.status(), "cannot read who the other members are");
  seen_peers_ = *std::move(seen_peers);
  CAIRN_ASSIGN_OR_RETURN(const Finding finding, ReadFinding(directory_->path()));
  if (!finding.text.empty()) fitness_.Lose(finding.fault, finding.text);
  court_ = std::make_unique<kv::DigestCourt>(directory_->identity().member);
  const Identity& identity = directory_->identity();
  LogInfo("opened the data directory", {{"directory", settings_.data_directory},
                                        {"new", directory_->is_new() ? "true" : "false"},
                                        {"cluster", Hex(identity.cluster.value())},
                                        {"member", Hex(identity.member.value())},
                                        {"name", settings_.name}});
  return absl::OkStatus();
}

absl::Status Member::OpenStore() {
  kv::DatabaseOptions options;
  options.answers = &answers_;
  options.court = court_.get();
  options.on_login = auth_.login_listener();
  // A compaction that meets the damage would end all writes, and this process with its next entry.
  if (fitness_.lost()) options.store.background_jobs = 0;
  if (settings_.disk_low_bytes) {
    options.store.scratch_reserve_bytes =
        std::max(2 * *settings_.disk_low_bytes, options.store.receive_reserve_bytes);
  }
  options.store.on_damage = [this](const absl::Status& damage) {
    fitness_.Lose(kv::Fault::kDamage, MessageOf(damage));
  };
  options.store.on_remark = [](std::string_view remark) {
    LogWarning("RocksDB warning", {{"text", std::string(remark)}});
  };
  absl::StatusOr<std::unique_ptr<kv::KvDatabase>> database =
      kv::KvDatabase::Open(directory_->store_path(), options, bootstrap_.members);
  if (absl::IsDataLoss(database.status())) {
    return absl::DataLossError(fmt::format(
        "the store is damaged: {}; put a new member in this one's place ('cairnctl member replace'), or, if "
        "there is no other one, restore a backup ('cairnctl snapshot restore')",
        MessageOf(database.status())));
  }
  if (!database.ok()) return Annotate(database.status(), "cannot open the store");
  database_ = *std::move(database);
  CAIRN_RETURN_IF_ERROR(CheckStoreHasMembers(*database_->members(), directory_->store_path()));
  CAIRN_RETURN_IF_ERROR(CheckNotRemoved());
  return CheckNotAnotherMember(*database_->members(), directory_->identity().member, settings_);
}

absl::StatusOr<raft::RestoredState> Member::OpenLog() {
  CAIRN_ASSIGN_OR_RETURN(log_disk_, raft::PosixDisk::Open(directory_->log_path()));
  // TakeIdentity() has refused a directory that is empty; this is about one with other files in it.
  absl::StatusOr<raft::SegmentedLog::Opened> opened =
      raft::SegmentedLog::Open(*log_disk_, {.must_exist = !directory_->is_new()});
  if (absl::IsNotFound(opened.status())) {
    return absl::FailedPreconditionError(
        fmt::format("{} holds no log ({}): this member has forgotten what it voted for and what it "
                    "acknowledged; bring it back, or put a new member in its place ('cairnctl member "
                    "replace')",
                    directory_->log_path(), MessageOf(opened.status())));
  }
  if (!opened.ok()) return Annotate(opened.status(), "cannot open the log");
  if (opened->contents.cut_tail) {
    LogWarning("the end of the log was torn and was cut off, as after a power loss",
               {{"place", *opened->contents.cut_tail}});
  }
  log_ = std::move(opened->log);
  const raft::SnapshotMeta state = database_->state_machine().recovered();
  const std::size_t in_log = opened->contents.entries.size();
  absl::StatusOr<raft::RestoredState> restored = raft::Reconcile(std::move(opened->contents), state, *log_);
  if (!restored.ok()) return Annotate(restored.status(), "log and store do not fit together");
  if (!restored->entries.empty()) auth_.IgnoreLoginsUpTo(restored->entries.back().id);
  const auto to_apply = std::ranges::count_if(
      restored->entries, [&](const raft::Entry& entry) { return entry.id.index > restored->applied; });
  LogInfo("recovered", {{"applied", fmt::to_string(state.last.index)},
                        {"term", fmt::to_string(restored->hard_state.term)},
                        {"entries_in_log", fmt::to_string(in_log)},
                        {"to_apply", fmt::to_string(to_apply)},
                        {"revision", fmt::to_string(database_->reader().current_revision())}});
  return restored;
}

void Member::MakeReplica(raft::RestoredState restored) {
  const raft::NodeId self = directory_->identity().member;
  replica_ = std::make_unique<raft::ReplicaRuntime>(
      ReplicaOptionsOf(settings_, directory_->identity()), std::move(restored), std::move(log_),
      database_->state_machine(),
      [this, self](const raft::Membership& membership) {
        return PeersOf(self, membership, *database_->members(), *seen_peers_);
      },
      [this](const absl::Status& status) {
        if (absl::IsDataLoss(status)) fitness_.Lose(kv::Fault::kDamage, MessageOf(status));
        on_fatal_(status);
      },
      clock_);
  as_root_ = ProposingAsRoot(*replica_, *database_);
  member_changes_ = std::make_unique<kv::MemberChanges>(
      *replica_, [this] { return database_->members(); },
      kv::MemberChanges::Options{
          .max_learners = settings_.max_learners,
          .tls_credentials = tls_.outbound(),
          .authorize = [this](const kv::Principal& who) { return RequireRoot(*database_, who); }});
  disk_report_ = std::make_unique<kv::DiskReport>(*replica_, self, [this] { return database_->alarms(); });
  state_comparison_ = std::make_unique<kv::StateComparison>(
      *as_root_, *court_, fitness_,
      kv::StateComparison::State{.digest = [this] { return database_->digest(); },
                                 .alarms = [this] { return database_->alarms(); }},
      kv::StateComparisonOptions{.self = self});
  quota_ = std::make_unique<kv::Quota>(
      *as_root_, kv::QuotaOptions{.bytes = static_cast<std::uint64_t>(settings_.quota_bytes), .self = self},
      [this] { return database_->reader().sizes().allocated; }, [this] { return database_->alarms(); });
  hub_ = kv::Hub::Create(database_->reader(), MakeHeaderIdentity(), WatchOptionsOf(settings_));
  database_->SetFeed(hub_.get());
}

kv::MemberIdentity Member::MakeHeaderIdentity() {
  return {.cluster_id = directory_->identity().cluster.value(),
          .member_id = directory_->identity().member.value(),
          .raft_term = [replica = replica_.get()] { return replica->term().value(); }};
}

void Member::MakeTransport() {
  peer_services_ = kv::PeerServices::Create(ApiOptionsOf(settings_), MakeApiDependencies());
  raft::TransportOptions options = TransportOptionsOf(directory_->identity());
  options.tls_credentials = tls_.outbound();
  options.answer_unary = [services = peer_services_.get()](raft::UnaryRequest request) {
    services->Answer(std::move(request));
  };
  raft::StateMachine& machine = database_->state_machine();
  raft::TransportHooks hooks;
  hooks.open_snapshot = [this, &machine]() -> absl::StatusOr<std::unique_ptr<raft::SnapshotSource>> {
    if (fitness_.lost()) return kv::errors::Unfit();  // Nobody else shall have what is wrong here.
    return machine.OpenSnapshot();
  };
  hooks.receive_snapshot = [&machine](const raft::SnapshotMeta& meta, std::string_view manifest) {
    return machine.ReceiveSnapshot(meta, manifest);
  };
  using From = raft::TransportHooks::IncarnationFrom;
  hooks.record_incarnation = [this](raft::NodeId member, raft::Incarnation incarnation, From from) {
    return from == From::kMember ? seen_peers_->Record(member, incarnation)
                                 : seen_peers_->Replace(member, incarnation);
  };
  hooks.was_removed = [this](raft::NodeId member) { return database_->members()->WasRemoved(member); };
  hooks.told_of_removal = [this](std::string_view reason) {
    const absl::MutexLock lock(&removal_mu_);
    removal_ = reason;
  };
  hooks.notice = [](raft::TransportHooks::Severity severity, std::string_view sentence) {
    severity == raft::TransportHooks::Severity::kWarning ? LogWarning(sentence) : LogInfo(sentence);
  };
  transport_ = std::make_unique<raft::Transport>(std::move(options), std::move(hooks));
}

kv::ApiDependencies Member::MakeApiDependencies() {
  return {.group = *replica_,
          .reader = database_->reader(),
          .hub = *hub_,
          .identity = MakeHeaderIdentity(),
          .members = [this] { return database_->members(); },
          .alarms = [this] { return database_->alarms(); },
          .when_compacted =
              [this](kv::Revision revision, absl::AnyInvocable<void(absl::Status)> done) {
                database_->WhenCompacted(revision, std::move(done));
              },
          .answers = &answers_,
          .member_changes = member_changes_.get(),
          .genesis = [this] { return kv::schema::EncodeMembers(database_->genesis()); },
          // Nobody becomes one again. Who has just got its vote finds it in the state before Step() does: a
          // client that has seen it answer must not be refused.
          .is_learner =
              [this] {
                return is_learner_.load(std::memory_order_relaxed) && IsLearnerIn(*database_->members());
              },
          .digest = [this](raft::Index index) -> std::optional<kv::StateDigest> {
            if (index == raft::Index{0}) return database_->digest();
            const std::optional<std::uint64_t> value = database_->DigestAt(index);
            if (!value) return std::nullopt;
            return kv::StateDigest{.index = index, .value = *value};
          },
          .fitness = &fitness_,
          .make_image = [this] { return database_->MakeImage(); },
          .defragment = [this] { return Defragment(); },
          .quota = quota_.get(),
          .disk_free = [this] { return disk_watch_->free_bytes(); },
          .lease_counts = &database_->lease_counts(),
          .replica_metrics = &replica_->metrics(),
          .transport_stats = [this] { return transport_->stats(); },
          .tls_sources = {tls_.client(), tls_.peer()},
          .auth = auth_.Dependencies(*database_),
          .cluster_version = [this] { return database_->cluster_version(); },
          .check_members_support =
              [this](kv::ClusterVersion version) {
                return kv::CheckMembersSupport(version, *database_->members(), directory_->identity().member,
                                               tls_.outbound());
              }};
}

// The replica begins when both ports are bound: an address in use is the likeliest reason not to start.
absl::Status Member::StartServers() {
  absl::StatusOr<std::unique_ptr<kv::ApiServer>> api =
      kv::ApiServer::Start(ListeningApiOptionsOf(settings_, tls_.client()), MakeApiDependencies());
  if (!api.ok()) {
    return CannotListen(api.status(), "client port",
                        settings_.listen_metrics_urls.empty()
                            ? "listen-client-urls"
                            : "listen-client-urls or --listen-metrics-urls");
  }
  api_ = *std::move(api);
  CAIRN_RETURN_IF_ERROR(
      CannotListen(transport_->Start(*replica_, &api_->queue()), "peer port", "listen-peer-urls"));
  auto peer_listener = ListenForPeers(settings_.listen_peer_urls, tls_.peer(), *transport_);
  if (!peer_listener.ok()) return CannotListen(peer_listener.status(), "peer port", "listen-peer-urls");
  peer_listener_ = *std::move(peer_listener);
  replica_->Start(*transport_);
  StartScrub();

  lease_expiry_ = std::make_unique<kv::LeaseExpiry>(
      *replica_, [this] { return database_->leases(); },
      kv::LeaseExpiryOptions{.election_timeout = settings_.election_timeout});
  auto_compaction_ = std::make_unique<kv::AutoCompaction>(
      *as_root_, [this] { return database_->reader().current_revision(); }, settings_.retention,
      clock_->Now());

  kv::MemberInfo self;
  self.id = directory_->identity().member;
  self.name = settings_.name;
  self.client_urls = settings_.advertise_client_urls;
  self.peer_urls = settings_.advertise_peer_urls;
  self.incarnation = directory_->identity().incarnation;
  publisher_ =
      std::make_unique<Publisher>(*replica_, [this] { return database_->members(); }, std::move(self));
  withdrawal_.emplace(
      fitness_, *replica_,
      Withdrawal::Options{
          .directory = directory_->path(), .patience = 2 * settings_.election_timeout, .is_alone = [this] {
            return database_->members()->IsOnlyVoter(directory_->identity().member);
          }});
  news_.emplace(fmt::format("{}", fmt::join(TextsOf(settings_.listen_client_urls), ",")),
                fmt::format("{}", fmt::join(TextsOf(settings_.listen_peer_urls), ",")));
  return absl::OkStatus();
}

// --- Run ---

absl::Status Member::Step(steady_clock::time_point now) {
  CAIRN_RETURN_IF_ERROR(NoteMembers());
  if (tls_.Step(now)) transport_->RedialTls();
  auth_.Step(*database_);
  state_comparison_->Step(now);
  news_->Tell(replica_->status(), replica_->metrics().snapshots_installed);
  // All that follows is proposed because of what this member believes to be the state.
  if (!withdrawal_->IsFit(now)) return absl::OkStatus();
  absl::Status published = publisher_->Step(now);
  if (!published.ok()) return Annotate(published, "the cluster refuses this member");
  lease_expiry_->Step(now);
  member_changes_->GiveVotes();
  auto_compaction_->Step(now);
  quota_->Step();
  WatchDisk();
  return absl::OkStatus();
}

void Member::StartScrub() {
  kv::ScrubbedFiles tables{.list = [this] { return database_->Tables(); },
                           .check = [this](const std::string& path) { return database_->CheckTable(path); }};
  const std::string& log = directory_->log_path();
  scrub_ = std::make_unique<kv::Scrub>(
      std::vector<kv::ScrubbedFiles>{std::move(tables), SealedSegmentsOf(*log_disk_, log),
                                     OpenSegmentOf(*log_disk_, log)},
      kv::ScrubOptions(),
      [this](const absl::Status& damage) { fitness_.Lose(kv::Fault::kDamage, MessageOf(damage)); });
}

absl::Status Member::NoteMembers() {
  CAIRN_RETURN_IF_ERROR(CheckNotRemoved());
  std::shared_ptr<const kv::Members> members = database_->members();
  if (members == seen_members_) return absl::OkStatus();
  seen_members_ = std::move(members);
  is_learner_ = IsLearnerIn(*seen_members_);
  // A member's incarnation comes with its first announcement, not with a change of membership: the transport
  // hears of it here, and holds it against whoever comes back without that member's data. So it does of new
  // addresses, and of who was removed.
  CAIRN_RETURN_IF_ERROR(RecordIncarnations());
  replica_->PeersChanged();
  return absl::OkStatus();
}

// Who joins begins with the state of the founders, which does not know of it: until it has found itself in
// the log it has to say no to what only an up-to-date member can answer, the list of members above all.
bool Member::IsLearnerIn(const kv::Members& members) const {
  const kv::MemberInfo* const self = members.Find(directory_->identity().member);
  return self == nullptr || self->learner;
}

// By its own state, or by the word of a member that is ahead: the log does not tell whoever is removed.
absl::Status Member::CheckNotRemoved() {
  const raft::NodeId self = directory_->identity().member;
  std::string reason;
  if (database_->members()->WasRemoved(self)) {
    reason = fmt::format(
        "member {:x} was removed from cluster {:x}: to use its machine again, add a member and start it with "
        "an empty data directory",
        self, directory_->identity().cluster);
  } else {
    const absl::MutexLock lock(&removal_mu_);
    if (removal_.empty()) return absl::OkStatus();
    reason = removal_;
  }
  absl::Status status = absl::FailedPreconditionError(reason);
  status.SetPayload(kRemoval, absl::Cord());
  return status;
}

// What is applied may be forgotten in a crash until it is flushed, and a member without its data might come
// first then.
absl::Status Member::RecordIncarnations() {
  for (const kv::MemberInfo& member : seen_members_->members) {
    if (!member.incarnation || member.id == directory_->identity().member) continue;
    CAIRN_RETURN_IF_ERROR(Annotate(seen_peers_->Replace(member.id, *member.incarnation),
                                   "cannot record the incarnation of a member"));
  }
  return absl::OkStatus();
}

// On a thread of the API's, whose client may have gone.
absl::Status Member::Defragment() {
  absl::Status status = database_->Defragment();
  if (!status.ok()) LogWarning("defragmenting has failed", {{"reason", std::string(MessageOf(status))}});
  return status;
}

void Member::WatchDisk() {
  const bool low = disk_watch_->Step();
  disk_report_->Step(low);
  if (low == std::exchange(disk_is_low_, low)) return;
  const std::string free = fmt::to_string(disk_watch_->free_bytes());
  if (low) {
    LogWarning(
        "the disk is low on space: free some; puts are rejected unless a majority of voters has free space",
        {{"free_bytes", free}});
  } else {
    LogInfo("the disk has free space again", {{"free_bytes", free}});
  }
}

// --- Stop ---

// While we still serve: requests that come meanwhile go to the new leader.
void Member::HandOver(steady_clock::time_point deadline) {
  const raft::GroupStatus status = replica_->status();
  if (!status.is_leader() || status.config.voters.size() < 2) return;
  if (member_changes_->HandOver(absl::Now() + absl::FromChrono(deadline - steady_clock::now()))) {
    LogInfo("handed leadership over");
  } else {
    LogWarning("could not hand leadership over; the others will elect a leader");
  }
}

absl::Status Member::Stop(milliseconds patience) {
  stopped_ = true;
  scrub_.reset();
  const steady_clock::time_point deadline = steady_clock::now() + patience;
  const bool graceful = patience.count() > 0;
  if (replica_ != nullptr && graceful)
    HandOver(std::min(deadline, steady_clock::now() + 4 * settings_.election_timeout));
  // Compact(physical) waits for work that may take minutes, and that is done all the same.
  if (database_ != nullptr) database_->GiveUpWaiting(kv::errors::Stopped());
  if (api_ != nullptr) api_->Drain(deadline);
  if (member_changes_ != nullptr) member_changes_->Stop();
  if (replica_ != nullptr) {
    const auto left = std::chrono::duration_cast<milliseconds>(deadline - steady_clock::now());
    replica_->Stop({.hand_over = graceful, .patience = std::max(left, milliseconds(0))});
  }
  // What the replica has answered at its end goes out before the connections are closed.
  if (api_ != nullptr) api_->Shutdown();
  lease_expiry_.reset();
  auto_compaction_.reset();
  publisher_.reset();
  if (withdrawal_) withdrawal_->Remember();  // It may be what ends this process.
  withdrawal_.reset();
  peer_listener_.reset();
  if (transport_ != nullptr) transport_->Stop();
  api_.reset();
  transport_.reset();
  peer_services_.reset();
  quota_.reset();
  absl::Status closed;
  if (database_ != nullptr) {
    database_->SetFeed(nullptr);
    closed = database_->Close();
  }
  hub_.reset();
  member_changes_.reset();
  replica_.reset();
  database_.reset();
  log_disk_.reset();
  seen_peers_.reset();
  directory_.reset();
  return closed;
}

}  // namespace

bool TellsOfRemoval(const absl::Status& status) { return status.GetPayload(kRemoval).has_value(); }

absl::StatusOr<std::unique_ptr<Node>> Node::Start(const Settings& settings,
                                                  std::shared_ptr<const raft::NodeClock> clock,
                                                  FatalCallback on_fatal) {
  auto node = std::make_unique<Member>(settings, std::move(clock), std::move(on_fatal));
  CAIRN_RETURN_IF_ERROR(node->Start());
  return node;
}

}  // namespace cairn::node
