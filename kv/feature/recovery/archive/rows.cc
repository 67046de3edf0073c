#include "kv/feature/recovery/archive/rows.h"

#include <absl/strings/numbers.h>
#include <fmt/format.h>

#include "kv/store/schema/auth_rows.h"
#include "kv/store/schema/lease_rows.h"
#include "raft/base/byte_order.h"
#include "raft/base/status.h"

namespace cairn::kv::recovery::archive {
namespace {

// For a lease that began and ended while no member recorded it. Its keys must not become permanent.
constexpr std::string_view kUnrecordedLeaseTtl = "60";

absl::Status AddUnrecordedLeases(OrderedKv& kv, Rows& rows) {
  const std::string first = schema::AttachedRows(LeaseId{0}).lower;
  const auto cursor = kv.NewCursor(Family::kLease, {.lower = first, .upper = schema::LeaseRows().lower});
  for (cursor->Seek(first); cursor->Valid(); cursor->Next()) {
    const LeaseId id{static_cast<std::int64_t>(FromBigEndian(cursor->key().substr(1, sizeof(LeaseId))))};
    rows.try_emplace(LeaseRowName(id), kUnrecordedLeaseTtl);
  }
  return cursor->status();
}

bool InstallLease(const std::string& row, const std::string& value, Writer& writer) {
  std::int64_t id = 0;
  std::int64_t ttl = 0;
  if (!absl::SimpleAtoi(row.substr(kLeaseRowPrefix.size()), &id) || !absl::SimpleAtoi(value, &ttl) ||
      id == 0 || ttl <= 0 || row != LeaseRowName(LeaseId{id})) {
    return false;
  }
  const ClusterTime deadline{writer.state().time.value() + 1000 * static_cast<std::uint64_t>(ttl)};
  writer.GrantLease(LeaseId{id}, {.ttl_seconds = ttl, .deadline = deadline});
  return true;
}

// The restored cluster counts the usage again.
bool InstallQuota(const std::string& row, const std::string& value, Writer& writer) {
  PrefixQuotaTable decoded;
  if (writer.cluster_version() < kClusterVersionWithQuotas || !schema::DecodeQuotaRow(row, value, decoded))
    return false;
  const PrefixQuota& quota = *decoded.all().front();
  if (writer.quotas().table().Overlapping(quota.prefix) != nullptr) return false;
  return writer.SetQuota(quota.prefix, quota.max_bytes, quota.max_keys).ok();
}

bool InstallRow(const std::string& row, const std::string& value, Writer& writer, auth::State& auth) {
  if (row.starts_with(kLeaseRowPrefix)) return InstallLease(row, value, writer);
  if (row.starts_with(schema::kQuotaRowPrefix)) return InstallQuota(row, value, writer);
  if (row != schema::kClusterVersionRow) return schema::DecodeAuthRow(row, value, auth);
  ClusterVersion version = 0;
  if (!absl::SimpleAtoi(value, &version) || version > kSupportedClusterVersion) return false;
  if (version > writer.cluster_version()) writer.RaiseClusterVersion(version);
  return true;
}

}  // namespace

std::string LeaseRowName(LeaseId id) { return fmt::format("{}{}", kLeaseRowPrefix, id.value()); }

absl::StatusOr<Rows> ReadRows(OrderedKv& kv, const KvSnapshot* snapshot) {
  CAIRN_ASSIGN_OR_RETURN(const Revision version,
                         schema::ReadMeta(kv, schema::kClusterVersionRow, schema::DecodeRevision,
                                          Revision{kFirstClusterVersion}, snapshot));
  Rows rows;
  rows.emplace(schema::kClusterVersionRow, fmt::to_string(version.value()));
  const auto leases = kv.NewCursor(Family::kLease, schema::LeaseRows(), snapshot);
  for (leases->Seek(schema::LeaseRows().lower); leases->Valid(); leases->Next()) {
    CAIRN_ASSIGN_OR_RETURN(const schema::DecodedLease each,
                           schema::DecodeLease(leases->key(), leases->value()));
    rows.emplace(LeaseRowName(each.id), fmt::to_string(each.lease.ttl_seconds));
  }
  CAIRN_RETURN_IF_ERROR(leases->status());
  const auto meta = kv.NewCursor(Family::kMeta, {}, snapshot);
  for (const std::string_view kind : {schema::kAuthRowPrefix, schema::kQuotaRowPrefix}) {
    for (meta->Seek(kind); meta->Valid() && meta->key().starts_with(kind); meta->Next())
      rows.emplace(meta->key(), meta->value());
    CAIRN_RETURN_IF_ERROR(meta->status());
  }
  return rows;
}

void ApplyRow(const pb::Record& record, Rows& rows) {
  if (!record.removed()) {
    rows[record.row()] = record.value();
  } else if (record.row().empty()) {
    rows.clear();
  } else {
    rows.erase(record.row());
  }
}

absl::Status InstallRows(Rows rows, Writer& writer, absl::FunctionRef<absl::Status()> end_entry) {
  CAIRN_RETURN_IF_ERROR(AddUnrecordedLeases(writer.view().kv(), rows));
  for (const SessionId id : writer.sessions().DueBy(ClusterTime{UINT64_MAX}, writer.sessions().size())) {
    writer.RemoveSession(id);
    CAIRN_RETURN_IF_ERROR(end_entry());
  }
  for (const LeaseId id : writer.leases().ListByDeadline()) {
    writer.RemoveLease(id);
    CAIRN_RETURN_IF_ERROR(end_entry());
  }
  for (const auto table = writer.quotas().shared(); const auto& quota : table->all())
    writer.RemoveQuota(quota->prefix);
  auth::State auth;
  for (const auto& [row, value] : rows) {
    if (!InstallRow(row, value, writer, auth)) {
      return absl::FailedPreconditionError(
          fmt::format("this program cannot restore the archive's row {}: use a newer one", row));
    }
    CAIRN_RETURN_IF_ERROR(end_entry());
  }
  if (writer.cluster_version() >= kClusterVersionWithAuth) writer.SetAuth(std::move(auth));
  return end_entry();
}

}  // namespace cairn::kv::recovery::archive
