#include "kv/etcd/swap/converted_store.h"

#include <fmt/format.h>

#include "kv/etcd/format/etcd_auth.h"
#include "kv/etcd/format/import_store.h"
#include "kv/etcd/swap/compared_data.h"
#include "kv/etcd/swap/replay.h"
#include "kv/store/directory/disk_store_directory.h"
#include "kv/store/schema/schema.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::node::convert {
namespace {

constexpr std::string_view kOriginRow = "etcd-origin";

absl::StatusOr<std::string> ReadMetaRow(const ConvertedStore& store, std::string_view row) {
  CAIRN_ASSIGN_OR_RETURN(const kv::OpenedStore opened,
                         kv::DiskStoreDirectory(store.directory, store.options.store).OpenCurrent());
  CAIRN_ASSIGN_OR_RETURN(const auto value, opened.kv->Get(kv::Family::kMeta, row));
  if (value == nullptr)
    return absl::FailedPreconditionError(
        "the store was not converted from etcd's files; check every member's --data-dir");
  return std::string(value->bytes());
}

absl::Status WriteMetaRow(const ConvertedStore& store, std::string_view row, std::string_view value) {
  CAIRN_ASSIGN_OR_RETURN(const kv::OpenedStore opened,
                         kv::DiskStoreDirectory(store.directory, store.options.store).OpenCurrent());
  const auto batch = opened.kv->NewBatch();
  batch->Put(kv::Family::kMeta, row, value);
  CAIRN_RETURN_IF_ERROR(opened.kv->Write(*batch));
  return opened.kv->FlushAll();
}

absl::StatusOr<kv::schema::State> ReadStateRow(const ConvertedStore& store) {
  CAIRN_ASSIGN_OR_RETURN(const std::string row, ReadMetaRow(store, kv::schema::kStateRow));
  return kv::schema::DecodeState(row);
}

absl::StatusOr<AccessRules> AccessRulesOf(kv::etcd::Snapshot& database, const Settings& settings) {
  CAIRN_ASSIGN_OR_RETURN(const kv::auth::State auth, kv::etcd::ReadAuthBuckets(database));
  CAIRN_ASSIGN_OR_RETURN(const PossibleChecks checks,
                         ChecksOfRelease(settings.previous_etcd_version, database.storage_version()));
  return AccessRules{.auth_revision = auth.revision, .checks = checks};
}

absl::Status ReplayTail(const ConvertedStore& store, kv::etcd::Snapshot& source,
                        const ConvertedStore::Tail& tail, const Replay::Options& replay_options,
                        const kv::Progress& progress) {
  kv::DatabaseOptions options = store.options;
  options.allow_overlapping_writes = true;
  CAIRN_ASSIGN_OR_RETURN(const auto database, kv::KvDatabase::Open(store.directory, options, {}));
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

absl::StatusOr<kv::v1::DataSummary> ConvertedStore::Build(kv::etcd::Snapshot& source, const Tail& tail,
                                                          const Settings& settings,
                                                          const kv::Progress& progress) const {
  CAIRN_ASSIGN_OR_RETURN(const AccessRules rules, AccessRulesOf(source, settings));
  CAIRN_RETURN_IF_ERROR(
      kv::ImportStore(source, directory, {.members = tail.members, .revision_bump = 0}, options.store)
          .status());
  const Replay::Options replay{
      .rules = rules,
      .bcrypt_cost = settings.auth.bcrypt_cost,
      .election_timeout = settings.election_timeout,
      .alarms_replace_checks = source.storage_version() < "3.6",
      .peers_skip_ranges = source.storage_version() < "3.7" && tail.members.members.size() > 1};
  CAIRN_RETURN_IF_ERROR(ReplayTail(*this, source, tail, replay, progress));
  CAIRN_ASSIGN_OR_RETURN(const kv::schema::State state, ReadStateRow(*this));
  CAIRN_ASSIGN_OR_RETURN(const auto database, kv::KvDatabase::Open(directory, options, {}));
  return SummarizeData(*database, state.sum);
}

absl::StatusOr<kv::v1::StoreOrigin> ConvertedStore::ReadOrigin() const {
  CAIRN_ASSIGN_OR_RETURN(const std::string row, ReadMetaRow(*this, kOriginRow));
  kv::v1::StoreOrigin origin;
  if (!origin.ParseFromString(row))
    return absl::DataLossError(fmt::format("the origin of {} is malformed", directory));
  return origin;
}

absl::Status ConvertedStore::WriteOrigin(const kv::v1::StoreOrigin& origin) const {
  return WriteMetaRow(*this, kOriginRow, origin.SerializeAsString());
}

absl::StatusOr<raft::EntryId> ConvertedStore::ReadApplied() const {
  CAIRN_ASSIGN_OR_RETURN(const kv::schema::State state, ReadStateRow(*this));
  return state.applied;
}

absl::Status ConvertedStore::WriteApplied(const raft::EntryId& applied) const {
  CAIRN_ASSIGN_OR_RETURN(kv::schema::State state, ReadStateRow(*this));
  state.applied = applied;
  return WriteMetaRow(*this, kv::schema::kStateRow, kv::schema::EncodeState(state));
}

}  // namespace cairn::node::convert
