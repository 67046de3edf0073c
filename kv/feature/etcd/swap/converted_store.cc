#include "kv/feature/etcd/swap/converted_store.h"

#include <fmt/format.h>

#include "kv/feature/etcd/format/backup_file.h"
#include "kv/feature/etcd/format/etcd_auth.h"
#include "kv/feature/etcd/format/import_store.h"
#include "kv/feature/etcd/swap/compared_data.h"
#include "kv/feature/etcd/swap/replay.h"
#include "kv/store/directory/disk_store_directory.h"
#include "kv/store/revision_bump.h"
#include "kv/store/schema/follow_rows.h"
#include "kv/store/schema/schema.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::kv::etcd::swap {
namespace {

absl::StatusOr<std::string> ReadMetaRow(const ConvertedStore& store, std::string_view row) {
  CAIRN_ASSIGN_OR_RETURN(const OpenedStore opened,
                         DiskStoreDirectory(store.directory, store.options.store).OpenCurrent());
  CAIRN_ASSIGN_OR_RETURN(const auto value, opened.kv->Get(Family::kMeta, row));
  if (value == nullptr)
    return absl::FailedPreconditionError(
        "the store was not converted from etcd's files; check every member's --data-dir");
  return std::string(value->bytes());
}

absl::Status WriteMetaRow(const ConvertedStore& store, std::string_view row, std::string_view value) {
  CAIRN_ASSIGN_OR_RETURN(const OpenedStore opened,
                         DiskStoreDirectory(store.directory, store.options.store).OpenCurrent());
  const auto batch = opened.kv->NewBatch();
  batch->Put(Family::kMeta, row, value);
  CAIRN_RETURN_IF_ERROR(opened.kv->Write(*batch));
  return opened.kv->FlushAll();
}

absl::StatusOr<schema::StateRow> ReadStateRow(const ConvertedStore& store) {
  CAIRN_ASSIGN_OR_RETURN(const std::string row, ReadMetaRow(store, schema::kStateRow));
  return schema::DecodeState(row);
}

absl::Status ReplayTail(const ConvertedStore& store, Snapshot& source, const ConvertedStore::Tail& tail,
                        const Replay::Options& replay_options, const Progress& progress) {
  DatabaseOptions options = store.options;
  options.allow_overlapping_writes = true;
  CAIRN_ASSIGN_OR_RETURN(const auto database, KvDatabase::Open(store.directory, options, {}));
  Replay replay(*database, replay_options);
  CAIRN_RETURN_IF_ERROR(source.file().Scan(
      "alarm", [&](std::string_view row, std::string_view /*value*/) { return replay.RaiseAlarm(row); }));
  const std::uint64_t imported = source.consistent_index();
  std::uint64_t applied = imported;
  const auto apply = [&](const EtcdLog::Entry& entry) -> absl::Status {
    CAIRN_ASSERT(entry.index == applied + 1, "entry {} after {}", entry.index, applied);
    applied = entry.index;
    CAIRN_RETURN_IF_ERROR(progress("replaying", applied - imported, tail.last_index - imported));
    return entry.changes_members ? absl::OkStatus() : replay.Apply(entry.data);
  };
  CAIRN_RETURN_IF_ERROR(tail.scan(apply));
  CAIRN_ASSERT(applied == std::max(imported, tail.last_index), "applied={} last={}", applied,
               tail.last_index);
  if (!database->alarms()->raised.empty()) LogWarning("etcd's alarms stay raised; see 'cairnctl alarm list'");
  return database->Close();
}

}  // namespace

absl::StatusOr<v1::DataSummary> ConvertedStore::Build(Snapshot& source, const Tail& tail,
                                                      const Settings& settings,
                                                      const Progress& progress) const {
  CAIRN_ASSIGN_OR_RETURN(const auth::State auth, ReadAuthBuckets(source));
  CAIRN_ASSIGN_OR_RETURN(const PossibleChecks checks,
                         ChecksOfRelease(settings.previous_etcd_version, source.storage_version()));
  // etcd's tools restore a backup with a log that ends in term 1, and etcd's first leader has term 2. Clients
  // may have seen later revisions than a backup's, as after any restore.
  const bool is_restored = tail.last_term == 1 && tail.last_index == source.consistent_index();
  if (is_restored) LogInfo("etcd's tools have restored this directory, so the revision is raised");
  CAIRN_RETURN_IF_ERROR(
      ImportStore(source, directory,
                  {.members = tail.members, .revision_bump = is_restored ? kRevisionBump : 0}, options.store)
          .status());
  if (const std::string dropped = WarningOfDroppedQuotas(source.file()); !dropped.empty() && !source.label())
    LogWarning(dropped);
  const Replay::Options replay{
      .rules = {.auth_revision = auth.revision, .checks = checks},
      .bcrypt_cost = settings.auth.bcrypt_cost,
      .election_timeout = settings.election_timeout,
      .alarms_replace_checks = source.storage_version() < "3.6",
      .peers_skip_ranges = source.storage_version() < "3.7" && tail.members.members.size() > 1};
  CAIRN_RETURN_IF_ERROR(ReplayTail(*this, source, tail, replay, progress));
  CAIRN_ASSIGN_OR_RETURN(const schema::StateRow state, ReadStateRow(*this));
  CAIRN_ASSIGN_OR_RETURN(const auto database, KvDatabase::Open(directory, options, {}));
  return SummarizeData(*database, state.sum);
}

absl::StatusOr<v1::StoreOrigin> ConvertedStore::ReadOrigin() const {
  CAIRN_ASSIGN_OR_RETURN(const std::string row, ReadMetaRow(*this, schema::kOriginRow));
  v1::StoreOrigin origin;
  if (!origin.ParseFromString(row))
    return absl::DataLossError(fmt::format("the origin of {} is malformed", directory));
  return origin;
}

absl::Status ConvertedStore::WriteOrigin(const v1::StoreOrigin& origin) const {
  return WriteMetaRow(*this, schema::kOriginRow, origin.SerializeAsString());
}

absl::StatusOr<raft::EntryId> ConvertedStore::ReadApplied() const {
  CAIRN_ASSIGN_OR_RETURN(const schema::StateRow state, ReadStateRow(*this));
  return state.applied;
}

absl::Status ConvertedStore::WriteApplied(const raft::EntryId& applied) const {
  CAIRN_ASSIGN_OR_RETURN(schema::StateRow state, ReadStateRow(*this));
  state.applied = applied;
  return WriteMetaRow(*this, schema::kStateRow, schema::EncodeState(state));
}

}  // namespace cairn::kv::etcd::swap
