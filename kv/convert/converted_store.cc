#include "kv/convert/converted_store.h"

#include <fmt/format.h>

#include "kv/convert/replay.h"
#include "kv/migrate/etcd_auth.h"
#include "kv/migrate/import_store.h"
#include "kv/store/directory/disk_store_directory.h"
#include "kv/store/schema/schema.h"
#include "kv/telemetry/log/log.h"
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

}  // namespace

absl::Status ConvertedStore::Build(EtcdFiles& etcd, const Settings& settings,
                                   const kv::Progress& progress) const {
  CAIRN_ASSIGN_OR_RETURN(const AccessRules rules, AccessRulesOf(etcd.database, settings));
  LogInfo("importing etcd's database",
          {{"step", "import"}, {"bytes", fmt::to_string(etcd.database.file().bytes())}});
  CAIRN_RETURN_IF_ERROR(
      kv::ImportStore(etcd.database, directory, {.members = etcd.members, .revision_bump = 0}, options.store)
          .status());

  const std::uint64_t imported = etcd.database.consistent_index();
  const std::uint64_t entries = std::max(etcd.log.last().index, imported) - imported;
  LogInfo("applying the rest of etcd's log", {{"step", "replay"}, {"entries", fmt::to_string(entries)}});
  CAIRN_ASSIGN_OR_RETURN(const auto database, kv::KvDatabase::Open(directory, options, {}));
  Replay replay(*database, {.rules = rules,
                            .bcrypt_cost = settings.auth.bcrypt_cost,
                            .election_timeout = settings.election_timeout});
  CAIRN_RETURN_IF_ERROR(etcd.database.file().Scan(
      "alarm", [&](std::string_view row, std::string_view /*value*/) { return replay.RaiseAlarm(row); }));
  const auto apply = [&](const EtcdLog::Entry& entry) -> absl::Status {
    CAIRN_RETURN_IF_ERROR(progress("replaying", entry.index - imported, entries));
    return entry.changes_members ? absl::OkStatus() : replay.Apply(entry.data);
  };
  CAIRN_RETURN_IF_ERROR(etcd.log.ScanAfter(imported, apply));
  if (!database->alarms()->raised.empty()) LogWarning("etcd's alarms stay raised; see 'cairnctl alarm list'");
  return database->Close();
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
