#include "kv/migrate/export_store.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "kv/migrate/etcd_auth.h"
#include "kv/migrate/etcd_schema.h"
#include "kv/store/schema/lease_rows.h"
#include "raft/base/byte_order.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

// The store removes compacted records in the background, so some may still be there.
absl::StatusOr<bool> SurvivesCompaction(const View& view, std::string_view key, RevisionId id) {
  if (id.main >= view.compacted()) return true;
  CAIRN_ASSIGN_OR_RETURN(const std::optional<VersionInfo> live,
                         view.Lookup(key, schema::EndOf(view.compacted())));
  return live && live->id == id;
}

absl::Status ExportChanges(const View& view, bolt::Writer& out, const Progress& progress) {
  // The store does not count its records; this is a lower bound.
  const auto total = static_cast<std::uint64_t>(
      std::max(view.generation()->state().live_keys, view.current().value() - view.compacted().value()));
  std::uint64_t done = 0;
  const auto cursor = view.kv().NewCursor(
      Family::kRevisions, {.lower = "", .upper = std::nullopt, .cache = CacheUse::kBypass}, view.snapshot());
  for (cursor->Seek(""); cursor->Valid(); cursor->Next()) {
    CAIRN_RETURN_IF_ERROR(progress("writing keys", done, total));
    CAIRN_ASSIGN_OR_RETURN(const RevisionId id, schema::DecodeRevisionKey(cursor->key()));
    CAIRN_ASSIGN_OR_RETURN(const schema::Change change, schema::DecodeChange(cursor->value()));
    const std::optional<KeyValueView> kv = DecodeKeyValue(change.record);
    if (!kv)
      return absl::DataLossError(fmt::format("store: record {}.{} is damaged", id.main.value(), id.sub));
    CAIRN_ASSIGN_OR_RETURN(const bool survives, SurvivesCompaction(view, kv->key, id));
    if (!survives) continue;
    const etcd::Row row = etcd::EncodeChange({.id = id, .deletion = change.deletion, .kv = *kv});
    CAIRN_RETURN_IF_ERROR(out.Put(row.key, row.value));
    ++done;
  }
  CAIRN_RETURN_IF_ERROR(cursor->status());
  return out.EndBucket(etcd::kKeyBucket);
}

absl::Status ExportLeases(const View& view, bolt::Writer& out) {
  const auto cursor = view.kv().NewCursor(Family::kLease, schema::LeaseRows(), view.snapshot());
  for (cursor->Seek(schema::LeaseRows().lower); cursor->Valid(); cursor->Next()) {
    CAIRN_ASSIGN_OR_RETURN(const schema::DecodedLease named,
                           schema::DecodeLease(cursor->key(), cursor->value()));
    // No remaining time: an etcd without lease checkpoints would renew the lease by that instead of its TTL.
    const etcd::Row row = etcd::EncodeLease({.id = named.id, .ttl_seconds = named.lease.ttl_seconds});
    CAIRN_RETURN_IF_ERROR(out.Put(row.key, row.value));
  }
  CAIRN_RETURN_IF_ERROR(cursor->status());
  return out.EndBucket(etcd::kLeaseBucket);
}

// Only the rows of etcd 3.4, which later versions upgrade. The restore sets the consistent index.
absl::Status ExportMeta(const View& view, bolt::Writer& out) {
  CAIRN_RETURN_IF_ERROR(out.Put(etcd::kConsistentIndexRow, BigEndian64(0)));
  if (view.compacted() != kNeverCompacted) {
    const std::string revision = etcd::EncodeRevision({.main = view.compacted()});
    CAIRN_RETURN_IF_ERROR(out.Put(etcd::kFinishedCompactionRow, revision));
    CAIRN_RETURN_IF_ERROR(out.Put(etcd::kScheduledCompactionRow, revision));
  }
  return out.EndBucket(etcd::kMetaBucket);
}

}  // namespace

absl::Status ExportStore(const View& view, bolt::Writer& out, const Progress& progress) {
  CAIRN_RETURN_IF_ERROR(etcd::WriteAuthBuckets(*view.generation()->auth(), out));
  CAIRN_RETURN_IF_ERROR(ExportLeases(view, out));
  CAIRN_RETURN_IF_ERROR(ExportMeta(view, out));
  CAIRN_RETURN_IF_ERROR(ExportChanges(view, out, progress));
  for (const char* empty : {"alarm", "cluster", "members", "members_removed"})
    CAIRN_RETURN_IF_ERROR(out.EndBucket(empty));
  return out.Finish();
}

}  // namespace cairn::kv
