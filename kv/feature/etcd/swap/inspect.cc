#include "kv/feature/etcd/swap/inspect.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <set>
#include <utility>

#include "kv/feature/etcd/format/etcd_source.h"
#include "kv/feature/etcd/swap/etcd_members.h"
#include "kv/feature/etcd/swap/layout.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/files.h"
#include "raft/base/status.h"

namespace cairn::kv::etcd::swap {
namespace {

absl::StatusOr<EtcdLog> ReadWalDirectory(const std::string& directory,
                                         std::uint64_t snapshot_limit = UINT64_MAX) {
  CAIRN_RETURN_IF_ERROR(CheckHasWal(directory));
  EtcdLog::Segments segments;
  for (const std::string& name : ListWalSegments(directory)) {
    const std::string path = std::filesystem::path(directory) / name;
    CAIRN_ASSIGN_OR_RETURN(segments.emplace_back(), recovery::OpenBackupFile(path));
  }
  return EtcdLog::Read(std::move(segments), snapshot_limit);
}

// A snapshot from the leader waits in INDEX.snap.db until etcd applies it.
absl::StatusOr<Snapshot> OpenDatabaseAt(const std::string& directory, std::uint64_t index,
                                        const Progress& progress) {
  for (const std::string& path : {directory + "/db", fmt::format("{}/{:016x}.snap.db", directory, index)}) {
    if (!files::Size(path).ok()) continue;
    auto database = OpenSource(path, recovery::BackupDigest::kOptional, progress);
    if (!database.ok() || database->consistent_index() >= index) return database;
  }
  return absl::DataLossError(fmt::format(
      "{}/db is older than the snapshot at index {} in etcd's write-ahead log", directory, index));
}

// The IDs, in hexadecimal, of the members that etcd has ever accepted.
absl::StatusOr<std::set<std::string>> AcceptedMembers(Snapshot& database) {
  std::set<std::string> ids;
  for (const std::string_view bucket : {kMembersBucket, std::string_view("members_removed")}) {
    CAIRN_RETURN_IF_ERROR(database.file().Scan(bucket, [&](std::string_view id, std::string_view /*member*/) {
      ids.emplace(id);
      return absl::OkStatus();
    }));
  }
  return ids;
}

absl::StatusOr<EtcdMembers> ReadSnapFile(const std::string& directory, EtcdLog::Position snapshot) {
  EtcdMembers members;
  if (snapshot.index == 0) return members;
  const std::string path = fmt::format("{}/{:016x}-{:016x}.snap", directory, snapshot.term, snapshot.index);
  CAIRN_ASSIGN_OR_RETURN(const std::string file, files::ReadAll(path));
  CAIRN_RETURN_IF_ERROR(Annotate(members.LoadSnapshot(file), path));
  return members;
}

// As etcd does, passes over missing and damaged .snap files while the log reaches back far enough.
// `log` then starts at the snapshot whose members are returned.
absl::StatusOr<EtcdMembers> ReadNewestSnapFile(const std::string& directory, const std::string& wal_directory,
                                               EtcdLog& log) {
  while (true) {
    absl::StatusOr<EtcdMembers> members = ReadSnapFile(directory, log.snapshot());
    if (members.ok()) return members;
    absl::StatusOr<EtcdLog> longer = ReadWalDirectory(wal_directory, log.snapshot().index);
    if (!longer.ok() || longer->last() != log.last()) return members;
    LogWarning("using an earlier snapshot of etcd", {{"reason", std::string(MessageOf(members.status()))}});
    log = *std::move(longer);
  }
}

absl::Status RebuildMembers(EtcdMembers members, std::size_t max_learners, EtcdFiles& etcd) {
  CAIRN_ASSIGN_OR_RETURN(const std::set<std::string> accepted, AcceptedMembers(etcd.database));
  std::optional<Members> previous;
  CAIRN_RETURN_IF_ERROR(etcd.log.ScanAfter(0, [&](const EtcdLog::Entry& entry) {
    if (!entry.changes_members) return members.ApplyRequest(entry.data);
    // A leader appends a change only after it has applied the previous one.
    if (entry.index > etcd.committed()) previous = members.ToMembers();
    // The limit may have been higher then.
    const auto change = ParseLogged<walpb::ConfChange>(entry.data);
    const bool known = change.ok() && accepted.contains(fmt::format("{:x}", change->member()));
    return members.ApplyChange(entry.data, known ? SIZE_MAX : max_learners);
  }));
  etcd.members = members.ToMembers();
  etcd.committed_members = previous && !previous->members.empty() ? *previous : etcd.members;
  etcd.has_v2_keys = members.has_v2_keys();
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<EtcdFiles> EtcdFiles::Inspect(const std::string& data_directory,
                                             const std::string& wal_directory, std::size_t max_learners,
                                             const Progress& progress) {
  const std::string snapshots = data_directory + "/member/snap";
  CAIRN_ASSIGN_OR_RETURN(EtcdLog wal, ReadWalDirectory(wal_directory));
  CAIRN_ASSIGN_OR_RETURN(Snapshot opened, OpenDatabaseAt(snapshots, wal.snapshot().index, progress));
  CAIRN_ASSIGN_OR_RETURN(EtcdMembers initial, ReadNewestSnapFile(snapshots, wal_directory, wal));
  EtcdFiles etcd{.log = std::move(wal), .database = std::move(opened)};
  CAIRN_RETURN_IF_ERROR(RebuildMembers(std::move(initial), max_learners, etcd));
  return etcd;
}

v1::ConversionState EtcdFiles::InitialState() const {
  v1::ConversionState state;
  state.set_member(log.member());
  state.set_term(std::max(log.term(), log.last().term));
  v1::StoreOrigin& origin = *state.mutable_origin();
  origin.set_last_term(log.last().term);
  origin.set_last_index(log.last().index);
  origin.set_applied_index(std::max(log.last().index, committed()));
  for (const Members* const each : {&members, &committed_members}) {
    auto& voters = *origin.add_quorum();
    for (const raft::NodeId id : each->config.voters) voters.add_ids(id.value());
    for (const MemberInfo& member : each->members) {
      auto& peer = *state.add_peers();
      peer.set_id(member.id.value());
      peer.set_name(member.name);
      for (const std::string& url : member.peer_urls) peer.add_urls(url);
    }
    if (members == committed_members) break;
  }
  return state;
}

}  // namespace cairn::kv::etcd::swap
