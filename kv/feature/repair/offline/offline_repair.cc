#include "kv/feature/repair/offline/offline_repair.h"

#include <absl/time/clock.h>
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "kv/datadir/data_directory.h"
#include "kv/datadir/repair_files.h"
#include "kv/feature/repair/offline/peer_client.h"
#include "kv/feature/repair/offline/report.h"
#include "kv/feature/repair/protocol/repair_procedure.h"
#include "kv/membership/lineage_file.h"
#include "kv/membership/membership_monitor.h"
#include "kv/store/directory/disk_store_directory.h"
#include "kv/telemetry/log/log.h"
#include "raft/log/posix_disk.h"
#include "raft/log/rebuild.h"

namespace cairn::kv::repair {
namespace {

struct OfflineRepair {
  const Settings& settings;
  node::Ports& ports;
  const DatabaseOptions& database;
  const DataDirectory& directory;
  raft::Disk& log;
  const Damage& damage;
  RepairHistory& history;
  const std::optional<Members> members = ReadRecordedMembers(directory.path());
  const raft::Lineage lineage = ReadLineage(directory);

  absl::Status Run(IfRepairFails if_fails);
  [[nodiscard]] std::vector<std::string> PeerUrls() const;
  absl::Status Attempt(const RepairSource& source);
  void SaveHistory() const;
};

absl::Status OfflineRepair::Run(IfRepairFails if_fails) {
  const raft::NodeId self = directory.identity().member;
  RepairWaitLog waiting;
  while (true) {
    ports.SetMetrics([so_far = history](api::MetricFamilies& out) {  // So that an alert can fire.
      out.Gauge("cairn_data_damaged", "1 if this member has found its data corrupt.", 1);
      AddRepairMetrics(so_far, /*in_progress=*/true, out);
    });
    ports.ReloadTls();
    // Also before a back-off: the search raises the alarm.
    SourceSearch search(self, PeerUrls());
    absl::Status status = RunOnPeers(search, directory.identity(), ports.tls().outbound(), lineage);
    if (absl::IsNotFound(status)) return RemovalError(std::string(MessageOf(status)));
    const bool needs_own_vote = members ? !HasQuorumWithout(members->config, self) : PeerUrls().empty();
    if (!status.ok() && needs_own_vote && if_fails == IfRepairFails::kRetry) {
      return absl::DataLossError(
          fmt::format("{}; no majority without this member is known, so it cannot repair itself: {}",
                      damage.cause, kDamageAdvice));
    }
    if (status.ok()) status = CheckBackoff(history);
    if (status.ok()) status = Attempt(search.source());
    if (status.ok()) return status;
    waiting.Log(status);
    if (if_fails == IfRepairFails::kQuarantine) return absl::OkStatus();
    absl::SleepFor(std::clamp(history.DelayLeft(absl::Now()), absl::Milliseconds(500), absl::Seconds(10)));
  }
}

std::vector<std::string> OfflineRepair::PeerUrls() const {
  std::vector<std::string> urls;
  if (members) urls = PeerUrlsWithout(*members, directory.identity().member);
  for (const ClusterEntry& entry : settings.initial_cluster) {
    for (const std::string& url : entry.urls) {
      if (entry.name != settings.name && std::ranges::count(urls, url) == 0) urls.push_back(url);
    }
  }
  // The previous attempt may have failed because of its source.
  const auto first = static_cast<std::ptrdiff_t>(urls.empty() ? 0 : history.attempts % urls.size());
  std::ranges::rotate(urls, urls.begin() + first);
  return urls;
}

absl::Status OfflineRepair::Attempt(const RepairSource& source) {
  history.AddAttempt(absl::Now(), damage.cause);
  SaveHistory();
  LogInfo("a majority confirms the source of the repair",
          {{"source", source.url}, {"index", fmt::to_string(source.fence.index)}});
  DiskStoreDirectory store_directory(directory.store_path(), database.store);
  CAIRN_RETURN_IF_ERROR(store_directory.OpenForRepair());
  RepairedFiles target{
      .store_directory = store_directory, .store_options = database.store, .log = log, .open_store = nullptr};
  if (!damage.in_store)
    target.open_store = [this] { return KvDatabase::Open(directory.store_path(), database, {}); };
  RepairProcedure procedure(source, std::move(target));
  const absl::Status recovered = RunOnPeers(procedure, directory.identity(), ports.tls().outbound(), lineage);
  const absl::Time began =
      std::exchange(history.last_attempt, absl::Now());  // The delay counts from the end.
  CAIRN_RETURN_IF_ERROR(recovered);
  CAIRN_RETURN_IF_ERROR(ClearFinding(directory.path()));
  ++history.completed;
  SaveHistory();
  const absl::Status& reason = procedure.snapshot_reason();
  LogWarning(
      "repaired this member; check this host's disk and memory",
      {{"fetched", reason.ok() ? "log entries" : fmt::format("a snapshot, because {}", MessageOf(reason))},
       {"seconds", fmt::format("{:.1f}", absl::ToDoubleSeconds(history.last_attempt - began))}});
  return absl::OkStatus();
}

void OfflineRepair::SaveHistory() const {
  const absl::Status saved = RecordRepairHistory(directory.path(), history);
  if (!saved.ok()) LogWarning("cannot record the repair", {{"reason", std::string(MessageOf(saved))}});
}

}  // namespace

absl::Status RepairOffline(const Settings& settings, node::Ports& ports, const DatabaseOptions& database,
                           Damage damage, IfRepairFails if_fails, RepairHistory& history) {
  CAIRN_ASSIGN_OR_RETURN(const auto directory,
                         DataDirectory::Open({.path = settings.data_directory,
                                              .log_path = settings.log_directory,
                                              .identity = {},
                                              .fetch_identity =
                                                  [&damage] {
                                                    return absl::DataLossError(damage.cause);
                                                  },  // There is no member to repair.
                                              .store_may_be_lost = true}));
  CAIRN_ASSIGN_OR_RETURN(const auto log, raft::PosixDisk::Open(directory->log_path()));
  if (const absl::Status vote = raft::CheckVoteIsKnown(*log); !vote.ok()) {
    return {vote.code(), fmt::format("{}; {}; {}", damage.cause, MessageOf(vote), kDamageAdvice)};
  }
  const absl::StatusOr<DamageFinding> finding = ReadFinding(directory->path());
  if (finding.ok() && !finding->text.empty()) {
    damage.in_store |= DamageOfFinding(finding->text, directory->log_path()).in_store;
  } else {
    if_fails = IfRepairFails::kRetry;  // A start would not be quarantined.
  }
  LogWarning("this member goes offline to repair itself",
             {{"part", damage.in_store ? "store" : "log"}, {"cause", damage.cause}});

  CAIRN_RETURN_IF_ERROR(ports.OpenTls());  // With the directory locked, because it may write there.
  ports.OpenOrWarn();
  OfflineRepair repair{.settings = settings,
                       .ports = ports,
                       .database = database,
                       .directory = *directory,
                       .log = *log,
                       .damage = damage,
                       .history = history};
  return repair.Run(if_fails);
}

}  // namespace cairn::kv::repair
