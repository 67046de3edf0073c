#include "kv/node/node_storage.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "kv/datadir/repair_files.h"
#include "kv/integrity/damage.h"
#include "kv/integrity/scrub.h"
#include "kv/membership/join.h"
#include "kv/membership/lineage_file.h"
#include "kv/membership/membership_monitor.h"
#include "kv/membership/stored_member.h"
#include "kv/store/directory/disk_store_directory.h"
#include "kv/store/store.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/files.h"
#include "raft/base/status.h"
#include "raft/log/entropy.h"
#include "raft/log/full_disk.h"
#include "raft/log/recovery.h"
#include "raft/replica/group.h"
#include "raft/replica/restart.h"

namespace cairn::kv::node {

absl::Status NodeStorage::OpenDirectory(const raft::TlsCredentialsFor& credentials,
                                        const std::optional<AdmittedMember>& admission) {
  if (admission) bootstrap_ = admission->bootstrap;
  const auto new_identity = [&] {
    return DirectoryOwner{
        .cluster = bootstrap_.cluster,
        .member = bootstrap_.self,
        .incarnation = admission ? admission->incarnation : raft::Incarnation{RandomNonZero()}};
  };
  DataDirectory::Options options{.path = settings_.data_directory,
                                 .log_path = settings_.log_directory,
                                 .identity = new_identity(),
                                 .fetch_identity = nullptr,
                                 .store_may_be_lost = settings_.self_repair && !settings_.force_new_cluster};
  if (settings_.joins && !admission) {
    options.fetch_identity = [this, new_identity, &credentials]() -> absl::StatusOr<DirectoryOwner> {
      absl::StatusOr<Bootstrap> joined = JoinCluster(settings_, credentials);
      if (!joined.ok()) return Annotate(joined.status(), "cannot join the cluster");
      bootstrap_ = *std::move(joined);
      return new_identity();
    };
  }
  CAIRN_ASSIGN_OR_RETURN(directory_, DataDirectory::Open(options));
  if (!directory_->is_new()) bootstrap_.members = {};  // An emptied store must not pass for a new one.
  // On a full disk, opening the store and the log draws on the monitor's reserve file.
  disk_monitor_ =
      std::make_unique<DiskMonitor>(DiskMonitorOptions{.data_directory = directory_->path(),
                                                       .log_directory = directory_->log_path(),
                                                       .low_bytes = settings_.disk_low_bytes,
                                                       .reserve_bytes = settings_.disk_reserve_bytes});
  space_account_ = std::make_unique<SpaceAccount>(directory_->identity().member);
  expiry_claims_ = std::make_unique<ExpiryClaims>(*space_account_);
  absl::StatusOr<std::unique_ptr<SeenPeers>> seen_peers = SeenPeers::Open(directory_->path());
  if (!seen_peers.ok()) return Annotate(seen_peers.status(), "cannot read the recorded peer incarnations");
  seen_peers_ = *std::move(seen_peers);
  const absl::StatusOr<DamageFinding> finding = ReadFinding(directory_->path());
  if (!finding.ok()) return MarkDamage(finding.status(), /*in_store=*/true);
  if (!finding->text.empty()) corruption_state_.MarkCorrupt(finding->kind, finding->text);
  divergence_detector_ = std::make_unique<DivergenceDetector>(directory_->identity().member);
  const DirectoryOwner& identity = directory_->identity();
  LogInfo("opened the data directory", {{"directory", settings_.data_directory},
                                        {"new", directory_->is_new() ? "true" : "false"},
                                        {"cluster", fmt::format("{:x}", identity.cluster)},
                                        {"member", fmt::format("{:x}", identity.member)},
                                        {"name", settings_.name}});
  return absl::OkStatus();
}

absl::Status NodeStorage::OpenStore(DatabaseOptions options) {
  options.response_memory = &response_memory_;
  options.detector = divergence_detector_.get();
  options.on_disk_report = [this](const DiskReport& report) { space_account_->OnReport(report); };
  table_bytes_ = LargeTableBytes(options.store);
  kept_for_rewrites_ = KeptForRewrites(options.store);
  // A RocksDB compaction that read the damage would fail all writes, and the next entry would be fatal.
  if (corruption_state_.is_corrupt()) options.store.background_jobs = 0;
  options.store.on_damage = [this](const absl::Status& damage) {
    corruption_state_.MarkCorrupt(CorruptionKind::kDamage, MessageOf(damage));
  };
  options.store.on_snapshot_offered = [this](const absl::Status& begun) {
    const absl::MutexLock lock(&mu_);
    rejected_snapshot_ = absl::IsFailedPrecondition(begun) ? MessageOf(begun) : "";
    rejected_at_ = std::chrono::steady_clock::now();
  };
  options.store.on_warning = [](std::string_view warning) {
    LogWarning("RocksDB warning", {{"text", std::string(warning)}});
  };
  // Opening would put an empty store in the place of a missing one.
  const absl::Status present = directory_->is_new()
                                   ? absl::OkStatus()
                                   : DiskStoreDirectory::CurrentIn(directory_->store_path()).status();
  absl::StatusOr<std::unique_ptr<KvDatabase>> database =
      present.ok() ? KvDatabase::Open(directory_->store_path(), options, bootstrap_.members) : present;
  if (absl::IsDataLoss(database.status()))
    return MarkDamage(Annotate(database.status(), "the store is damaged"), /*in_store=*/true);
  if (!database.ok()) return Annotate(database.status(), "cannot open the store");
  database_ = *std::move(database);
  return MarkDamage(CheckStoreHasMembers(*database_->members(), directory_->store_path()),
                    /*in_store=*/true);
}

absl::StatusOr<raft::LogContents> NodeStorage::OpenLog(std::uint64_t segment_bytes) {
  CAIRN_ASSIGN_OR_RETURN(log_disk_, raft::PosixDisk::Open(directory_->log_path()));
  files::Announce(directory_->log_path());
  // DataDirectory::Open() rejects an empty log directory; `must_exist` catches one with only unrelated files.
  absl::StatusOr<raft::SegmentedLog::Opened> opened =
      raft::SegmentedLog::Open(*log_disk_, {.segment_bytes = segment_bytes,
                                            .must_exist = !directory_->is_new(),
                                            .keep_metadata = true,
                                            .extra_spare_segments = 5});
  if (absl::IsNotFound(opened.status())) {
    return MarkIdentityLost(absl::FailedPreconditionError(
        fmt::format("{} holds no log ({}): this member has lost its vote and the entries that it "
                    "acknowledged; bring it back, or put a new member in its place ('cairnctl member "
                    "replace')",
                    directory_->log_path(), MessageOf(opened.status()))));
  }
  if (!opened.ok()) return MarkDamage(Annotate(opened.status(), "cannot open the log"), /*in_store=*/false);
  if (opened->contents.torn_tail) {
    LogWarning("the end of the log was torn and was cut off, as after a power loss",
               {{"place", *opened->contents.torn_tail}});
  }
  log_ = std::move(opened->log);
  return std::move(opened->contents);
}

absl::StatusOr<raft::RestoredState> NodeStorage::Replay(raft::LogContents contents) {
  raft::StateMachine& machine = database_->state_machine();
  const raft::SnapshotMeta state = machine.recovered();
  const std::size_t in_log = contents.entries.size();
  // A quarantined member serves no reads unless it is alone, and its damage must not keep it from voting.
  // The replay leaves the compactor no time or space, so a member that lacks it applies the entries once it
  // runs.
  const bool lacks_space = disk_monitor_->sufficient_bytes() > 0 &&
                           raft::ReserveFile::SpareBytes(directory_->path()) <= kept_for_rewrites_;
  if ((!corruption_state_.is_corrupt() && !lacks_space) ||
      database_->members()->IsOnlyVoter(identity().member)) {
    const absl::Status replayed = raft::ReplayCommitted(identity().member, contents, machine, *log_);
    CAIRN_RETURN_IF_ERROR(MarkDamage(Annotate(replayed, "replaying the log"), /*in_store=*/true));
  }
  absl::StatusOr<raft::RestoredState> restored =
      raft::Reconcile(std::move(contents), machine.recovered(), *log_);
  if (!restored.ok())
    return MarkDamage(Annotate(restored.status(), "log and store are inconsistent"),
                      /*in_store=*/false);
  lineage_ = std::make_unique<raft::LineageTracker>(identity().member, ReadLineage(*directory_), *restored);
  // A member that was rejected for its empty disk may have met peers that have since been emptied too. The
  // past that it knows of keeps it from founding a cluster until all of them are.
  if (lineage_->log_is_empty() && restored->hard_state.term == raft::Term{} &&
      lineage_->known().committed.index > raft::Index{})
    CAIRN_RETURN_IF_ERROR(seen_peers_->Clear());
  const auto to_apply = std::ranges::count_if(
      restored->entries, [&](const raft::Entry& entry) { return entry.id.index > state.last.index; });
  LogInfo("recovered", {{"applied", fmt::to_string(state.last.index)},
                        {"term", fmt::to_string(restored->hard_state.term)},
                        {"entries_in_log", fmt::to_string(in_log)},
                        {"to_apply", fmt::to_string(to_apply)},
                        {"revision", fmt::to_string(database_->reader().current_revision())},
                        {"replayed_to", fmt::to_string(restored->applied)}});
  return restored;
}

// A leader offers it again well within this time, unless the member has caught up in another way.
std::string NodeStorage::rejected_snapshot() const {
  const absl::MutexLock lock(&mu_);
  return std::chrono::steady_clock::now() - rejected_at_ < std::chrono::minutes(5) ? rejected_snapshot_ : "";
}

// A store that has advanced since the rejection gets entries again, as from a new leader with a longer log.
bool NodeStorage::AwaitsSnapshot() {
  const Revision revision = database_->reader().current_revision();
  const bool has_rejected = !rejected_snapshot().empty();
  const absl::MutexLock lock(&mu_);
  if (std::exchange(measured_revision_, revision) != revision)
    advanced_at_ = std::chrono::steady_clock::now();
  return has_rejected && advanced_at_ < rejected_at_;
}

bool NodeStorage::MeasureSpace() {
  const Reader::Sizes sizes = database_->reader().sizes();  // First, so that no flush escapes both figures.
  const bool low = disk_monitor_->Step();
  SpaceAccount::Measurement measurement = disk_monitor_->Spendable(
      {.bytes = sizes.on_disk + sizes.unwritten, .unwritten = sizes.unwritten, .table_bytes = table_bytes_});
  measurement.price_of_all = sizes.price_of_all;
  measurement.voters = database_->members()->config.voters;
  measurement.awaits_snapshot = AwaitsSnapshot();
  space_account_->Step(std::move(measurement));
  return low;
}

void NodeStorage::StartScrub() {
  ScrubbedFiles tables{.list = [this] { return database_->Tables(); },
                       .check = [this](const std::string& path) { return database_->CheckTable(path); }};
  const std::string& log = directory_->log_path();
  scrub_ =
      std::make_unique<Scrub>(std::vector<ScrubbedFiles>{std::move(tables), SealedSegmentsOf(*log_disk_, log),
                                                         OpenSegmentOf(*log_disk_, log)},
                              ScrubOptions(), [this](const absl::Status& damage) {
                                corruption_state_.MarkCorrupt(CorruptionKind::kDamage, MessageOf(damage));
                              });
}

// Runs on an API thread. Logs failures, because the client may have disconnected.
absl::Status NodeStorage::Defragment(absl::FunctionRef<void()> before_rewrite) {
  // `compaction --physical` waits for one member only. On the others, rows that the compactor has yet to
  // delete would keep their space.
  const raft::AwaitedStatus compacted;
  database_->WhenCompacted(database_->reader().compacted_revision(), compacted.Setter());
  absl::Status status = compacted.Wait();
  if (status.ok()) {
    before_rewrite();
    status = database_->Defragment();
  }
  if (!status.ok()) LogWarning("defragmentation failed", {{"reason", std::string(MessageOf(status))}});
  return status;
}

void NodeStorage::Release() {
  database_.reset();
  log_.reset();
  log_disk_.reset();
  seen_peers_.reset();
  directory_.reset();
}

void DescribeStorage(const NodeStorage& storage, cairn::v1::MemberDetails& details) {
  const auto absolute = [](const std::string& path) {
    std::error_code error;
    return (std::filesystem::absolute(path, error) / "").lexically_normal().parent_path().string();
  };
  const std::string data = absolute(storage.directory().path());
  const std::string log = absolute(storage.directory().log_path());
  details.add_directories(data);
  if (!log.starts_with(data + "/")) details.add_directories(log);
  details.set_disk_sufficient_bytes(storage.disk_monitor().sufficient_bytes());
  details.set_waiting_write(files::WaitingCall());
  details.set_rejected_snapshot(storage.rejected_snapshot());

  details.set_incarnation(storage.identity().incarnation.value());
  for (auto& link : *details.mutable_links()) {
    if (const auto known = storage.seen_peers().IncarnationOf(raft::NodeId{link.to()}))
      link.set_incarnation(known->value());
  }
}

void DescribePlatform(cairn::v1::MemberDetails& details) {
  const auto variable = [](const char* name) {
    const char* const value =
        std::getenv(name);  // NOLINT(concurrency-mt-unsafe): set only before threads run.
    return std::string(value == nullptr ? "" : value);
  };
  details.set_launcher_directory(variable("CAIRN_CLUSTER_DIR"));
  details.set_node(variable("CAIRN_NODE"));
  details.set_zone(variable("CAIRN_ZONE"));
  if (!variable("KUBERNETES_SERVICE_HOST").empty()) {
    details.set_platform(cairn::v1::MemberDetails::KUBERNETES);
    details.set_pod(variable("POD"));
    details.set_pod_namespace(variable("NAMESPACE"));
  } else if (::getpid() == 1) {
    details.set_platform(cairn::v1::MemberDetails::CONTAINER);
  }
  details.set_unit(variable("CAIRN_UNIT"));
  // A process that was only started from within a unit, such as ssh.service, is in its control group too, and
  // stopping that unit would stop much more. A user's units are left out, since they need --user.
  if (!details.unit().empty() || variable("SYSTEMD_EXEC_PID") != std::to_string(::getpid())) return;
  std::ifstream groups("/proc/self/cgroup");
  for (std::string line; std::getline(groups, line);) {
    if (line.ends_with(".service") && !line.contains("/user@"))
      details.set_unit(line.substr(line.rfind('/') + 1));
  }
}

}  // namespace cairn::kv::node
