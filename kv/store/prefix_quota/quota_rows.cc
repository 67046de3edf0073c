#include "kv/store/prefix_quota/quota_rows.h"

#include <algorithm>

#include "cairn/quota_state.pb.h"
#include "raft/base/status.h"

namespace cairn::kv::schema {
namespace {

absl::StatusOr<std::int64_t> ReadVersionBytes(OrderedKv& kv, const KvSnapshot* snapshot, RevisionId id) {
  CAIRN_ASSIGN_OR_RETURN(const auto row, kv.Get(Family::kRevisions, RevisionKey(id), snapshot));
  if (row == nullptr) return MissingRecord(id);
  CAIRN_ASSIGN_OR_RETURN(const Change change, DecodeChange(row->bytes()));
  const std::optional<KeyValueView> record = DecodeKeyValue(change.record);
  if (!record) return MalformedRecord(id);
  return VersionBytes(record->key, record->value);
}

}  // namespace

std::string QuotaRow(std::string_view prefix) { return std::string(kQuotaRowPrefix).append(prefix); }

std::string EncodeQuotaLimits(const PrefixQuota& quota) {
  v1::QuotaLimits limits;
  limits.set_bytes(quota.max_bytes);
  limits.set_keys(quota.max_keys);
  return limits.SerializeAsString();
}

bool DecodeQuotaRow(std::string_view row, std::string_view value, PrefixQuotaTable& table) {
  v1::QuotaLimits limits;
  if (!row.starts_with(kQuotaRowPrefix) || !limits.ParseFromString(std::string(value))) return false;
  const std::string_view prefix = row.substr(kQuotaRowPrefix.size());
  if (!CheckPrefixQuota(prefix, limits.bytes(), limits.keys()).ok() || table.Overlapping(prefix) != nullptr)
    return false;
  PrefixQuota& quota = table.Add(std::string(prefix));
  quota.max_bytes = limits.bytes();
  quota.max_keys = limits.keys();
  return true;
}

std::string EncodeQuotaUsage(const PrefixQuotaTable& table, Revision revision) {
  v1::StoredQuotaUsage stored;
  stored.set_revision(revision.value());
  for (const auto& quota : table.all()) {
    v1::StoredQuotaUsage::Prefix& usage = *stored.add_prefixes();
    usage.set_bytes(quota->bytes);
    usage.set_keys(quota->keys);
    usage.set_counted_at(quota->counted_at.load().value());
    usage.set_last_replaced(quota->last_replaced.load().value());
    usage.set_version(quota->version);
    usage.set_hidden_through(quota->hidden_through.load().value());
    usage.set_live_bytes(quota->live_bytes);
    usage.set_live(static_cast<std::uint32_t>(quota->live.load()));
  }
  return stored.SerializeAsString();
}

absl::StatusOr<PrefixQuotaTable> ReadQuotaLimits(OrderedKv& kv, const KvSnapshot* snapshot) {
  PrefixQuotaTable table;
  const auto cursor =
      kv.NewCursor(Family::kMeta, {.lower = std::string(kQuotaRowPrefix), .upper = "quota0"}, snapshot);
  for (cursor->Seek(kQuotaRowPrefix); cursor->Valid(); cursor->Next()) {
    if (!DecodeQuotaRow(cursor->key(), cursor->value(), table))
      return absl::DataLossError("store: a quota's row cannot be decoded");
  }
  CAIRN_RETURN_IF_ERROR(cursor->status());
  return table;
}

absl::StatusOr<PrefixQuotaTable> ReadQuotas(OrderedKv& kv, const KvSnapshot* snapshot, Revision revision) {
  CAIRN_ASSIGN_OR_RETURN(PrefixQuotaTable table, ReadQuotaLimits(kv, snapshot));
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
    quota->hidden_through = Revision{usage.hidden_through()};
    if (usage.live() > static_cast<std::uint32_t>(PrefixQuota::Live::kCounted))
      return absl::DataLossError("store: the usage row has an unknown state");
    quota->live_bytes = usage.live_bytes();
    quota->live = static_cast<PrefixQuota::Live>(usage.live());
  }
  CAIRN_RETURN_IF_ERROR(
      ChargeChanges(kv, snapshot, Revision{stored.revision()}, revision, table, [] { return false; }));
  return table;
}

PrefixQuotaCharge PrefixQuotaCharge::Of(const KeyValueView& kv, bool deletion,
                                        std::optional<std::int64_t> replaced_bytes) {
  const std::int64_t written = VersionBytes(kv.key, kv.value);
  return {.bytes = written,
          .keys = (deletion ? 0 : 1) - (replaced_bytes ? 1 : 0),
          .live_bytes = (deletion ? 0 : written) - replaced_bytes.value_or(0),
          .replaced = replaced_bytes ? kv.mod : Revision{0}};
}

void PrefixQuotaCharge::AddTo(PrefixQuota& quota) const {
  // There is one writer, so no locked instruction is needed. Readers rely on `bytes` changing first.
  const auto add = [](std::atomic<std::int64_t>& sum, std::int64_t amount) {
    sum.store(sum + amount, std::memory_order_release);
  };
  add(quota.bytes, bytes);
  if (keys < 0) quota.most_keys = std::max(quota.most_keys.load(), quota.keys.load());
  add(quota.keys, keys);
  if (quota.live != PrefixQuota::Live::kUntracked) add(quota.live_bytes, live_bytes);
  if (replaced > quota.last_replaced.load()) quota.last_replaced.store(replaced, std::memory_order_release);
}

std::optional<std::int64_t> IndexedVersionBytes(std::string_view key, const VersionInfo& info) {
  if (info.size == 0) return std::nullopt;
  const std::size_t value_bytes = ValueSizeIn(info.size, {.key = key,
                                                          .value = {},
                                                          .create = info.create,
                                                          .mod = info.id.main,
                                                          .version = info.version,
                                                          .lease = info.lease});
  return VersionBytes(key, {}) + static_cast<std::int64_t>(value_bytes);
}

absl::Status ChargeChanges(OrderedKv& kv, const KvSnapshot* snapshot, Revision first, Revision last,
                           const PrefixQuotaTable& table, absl::FunctionRef<bool()> stops) {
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
    PrefixQuota* const quota = table.Covering(record->key);
    if (quota == nullptr) continue;
    std::optional<std::int64_t> replaced_bytes;
    if (change.previous) replaced_bytes = 0;
    if (change.previous && quota->live != PrefixQuota::Live::kUntracked) {
      CAIRN_ASSIGN_OR_RETURN(replaced_bytes, ReadVersionBytes(kv, snapshot, *change.previous));
    }
    PrefixQuotaCharge::Of(*record, change.deletion, replaced_bytes).AddTo(*quota);
  }
  return cursor->status();
}

}  // namespace cairn::kv::schema
