#include "kv/store/quota/quota_rows.h"

#include <algorithm>

#include "cairn/quota_state.pb.h"
#include "raft/base/sabotage.h"
#include "raft/base/status.h"

namespace cairn::kv::schema {

std::string QuotaRow(std::string_view prefix) { return std::string(kQuotaRowPrefix).append(prefix); }

std::string EncodeQuotaLimits(const PrefixQuota& quota) {
  v1::QuotaLimits limits;
  limits.set_bytes(quota.max_bytes);
  limits.set_keys(quota.max_keys);
  return limits.SerializeAsString();
}

bool DecodeQuotaRow(std::string_view row, std::string_view value, QuotaTable& table) {
  v1::QuotaLimits limits;
  if (!row.starts_with(kQuotaRowPrefix) || !limits.ParseFromString(std::string(value))) return false;
  const std::string_view prefix = row.substr(kQuotaRowPrefix.size());
  if (!CheckQuota(prefix, limits.bytes(), limits.keys()).ok() || table.Overlapping(prefix) != nullptr)
    return false;
  PrefixQuota& quota = table.Add(std::string(prefix));
  quota.max_bytes = limits.bytes();
  quota.max_keys = limits.keys();
  return true;
}

std::string EncodeQuotaUsage(const QuotaTable& table, Revision revision) {
  v1::StoredQuotaUsage stored;
  stored.set_revision(revision.value());
  for (const auto& quota : table.all()) {
    v1::StoredQuotaUsage::Prefix& usage = *stored.add_prefixes();
    usage.set_bytes(quota->bytes);
    usage.set_keys(quota->keys);
    usage.set_counted_at(quota->counted_at.load().value());
    usage.set_last_replaced(quota->last_replaced.load().value());
    usage.set_version(quota->version);
  }
  return stored.SerializeAsString();
}

absl::StatusOr<QuotaTable> ReadQuotaLimits(OrderedKv& kv, const KvSnapshot* snapshot) {
  QuotaTable table;
  const auto cursor =
      kv.NewCursor(Family::kMeta, {.lower = std::string(kQuotaRowPrefix), .upper = "quota0"}, snapshot);
  for (cursor->Seek(kQuotaRowPrefix); cursor->Valid(); cursor->Next()) {
    if (!DecodeQuotaRow(cursor->key(), cursor->value(), table))
      return absl::DataLossError("store: a quota's row cannot be decoded");
  }
  CAIRN_RETURN_IF_ERROR(cursor->status());
  return table;
}

absl::StatusOr<QuotaTable> ReadQuotas(OrderedKv& kv, const KvSnapshot* snapshot, Revision revision) {
  CAIRN_ASSIGN_OR_RETURN(QuotaTable table, ReadQuotaLimits(kv, snapshot));
  if (table.empty()) return table;
  CAIRN_ASSIGN_OR_RETURN(const auto row, kv.Get(Family::kMeta, kQuotaUsageRow, snapshot));
  if (row == nullptr) {  // An import writes only the limits.
    for (const auto& quota : table.all()) quota->last_replaced = revision;
    return table;
  }
  v1::StoredQuotaUsage stored;
  if (!stored.ParseFromString(std::string(row->bytes())) ||
      stored.prefixes_size() != std::ssize(table.all()) || stored.revision() > revision.value())
    return absl::DataLossError("store: the usage row does not match the quotas");
  for (int i = 0; const auto& quota : table.all()) {
    const v1::StoredQuotaUsage::Prefix& usage = stored.prefixes(i++);
    quota->bytes = usage.bytes();
    quota->keys = usage.keys();
    quota->counted_at = Revision{usage.counted_at()};
    quota->last_replaced = Revision{usage.last_replaced()};
    quota->version = usage.version();
  }
  if (Sabotaged("quota-forgets-recent-changes")) return table;
  CAIRN_RETURN_IF_ERROR(
      ChargeChanges(kv, snapshot, Revision{stored.revision()}, revision, table, [] { return false; }));
  return table;
}

QuotaCharge QuotaCharge::Of(const KeyValueView& kv, bool deletion, bool replaces) {
  return {.bytes = VersionBytes(kv.key, kv.value),
          .keys = (deletion ? 0 : 1) - (replaces ? 1 : 0),
          .replaced = replaces ? kv.mod : Revision{0}};
}

void QuotaCharge::AddTo(PrefixQuota& quota) const {
  quota.bytes += bytes;
  if (keys != 0) quota.keys += keys;
  if (replaced > quota.last_replaced.load()) quota.last_replaced = replaced;
}

absl::Status ChargeChanges(OrderedKv& kv, const KvSnapshot* snapshot, Revision first, Revision last,
                           const QuotaTable& table, absl::FunctionRef<bool()> stops) {
  const std::string from = RevisionKey({.main = Next(first)});
  const auto cursor = kv.NewCursor(
      Family::kRevisions,
      {.lower = from, .upper = RevisionKey({.main = Next(last)}), .cache = CacheUse::kBypass}, snapshot);
  for (cursor->Seek(from); cursor->Valid(); cursor->Next()) {
    if (stops()) return absl::CancelledError("the recount was stopped");
    CAIRN_ASSIGN_OR_RETURN(const RevisionId id, DecodeRevisionKey(cursor->key()));
    CAIRN_ASSIGN_OR_RETURN(const Change change, DecodeChange(cursor->value()));
    const std::optional<KeyValueView> record = DecodeKeyValue(change.record);
    if (!record) return MalformedRecord(id);
    if (PrefixQuota* const quota = table.Covering(record->key))
      QuotaCharge::Of(*record, change.deletion, change.previous.has_value()).AddTo(*quota);
  }
  return cursor->status();
}

}  // namespace cairn::kv::schema
