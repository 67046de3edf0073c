#include "kv/feature/etcd/format/etcd_schema.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "kv/model/wire.h"
#include "raft/base/byte_order.h"

namespace cairn::kv::etcd {
namespace {

constexpr std::size_t kRevisionBytes = 17;
constexpr char kTombstone = 't';
constexpr std::int64_t kCounterMax = std::numeric_limits<std::int64_t>::max() / 2;  // Can still be raised.
constexpr std::int64_t kTtlSecondsMax = 9'000'000'000;

std::string EncodeSigned(std::int64_t value) { return BigEndian64(static_cast<std::uint64_t>(value)); }

}  // namespace

std::string EncodeRevision(RevisionId id) {
  std::string bytes(kRevisionBytes, '_');
  for (std::size_t i = 0; i < 8; ++i) {
    bytes[7 - i] = static_cast<char>(id.main.value() >> 8 * i);
    bytes[kRevisionBytes - 1 - i] = static_cast<char>(id.sub >> 8 * i);
  }
  return bytes;
}

std::optional<RevisionId> DecodeRevision(std::string_view bytes) {
  if (bytes.size() != kRevisionBytes || bytes[8] != '_') return std::nullopt;
  const std::uint64_t main = FromBigEndian(bytes.substr(0, 8));
  const std::uint64_t sub = FromBigEndian(bytes.substr(9));
  if (std::cmp_greater(main, kCounterMax) || sub >= std::numeric_limits<std::uint32_t>::max())
    return std::nullopt;
  return RevisionId{.main = Revision{static_cast<std::int64_t>(main)}, .sub = static_cast<std::int64_t>(sub)};
}

Row EncodeChange(const EtcdChange& change) {
  Row row{.key = EncodeRevision(change.id), .value = {}};
  if (change.deletion) row.key += kTombstone;
  row.value.reserve(KeyValueSize(change.kv));
  AppendKeyValue(row.value, change.deletion ? KeyValueView{.key = change.kv.key, .value = {}} : change.kv);
  return row;
}

std::optional<EtcdChange> DecodeChange(std::string_view key, std::string_view value) {
  const bool deletion = key.size() == kRevisionBytes + 1 && key.back() == kTombstone;
  if (deletion) key.remove_suffix(1);
  const std::optional<RevisionId> id = DecodeRevision(key);
  const std::optional<KeyValueView> kv = DecodeKeyValue(value);
  if (!id || !kv || id->main < kFirstRevision) return std::nullopt;
  if (value.empty()) return EtcdChange{.id = *id};
  if (kv->key.empty()) return std::nullopt;
  if (deletion)
    return EtcdChange{.id = *id, .deletion = true, .kv = {.key = kv->key, .value = {}, .mod = id->main}};
  if (kv->mod != id->main || kv->create < kFirstRevision || kv->create > kv->mod) return std::nullopt;
  if (kv->version < 1 || kv->version > kCounterMax) return std::nullopt;
  return EtcdChange{.id = *id, .kv = *kv};
}

Row EncodeLease(const LeaseRow& lease) {
  Row row{.key = EncodeSigned(lease.id.value()), .value = {}};
  wire::AppendInt(row.value, 1, lease.id.value());
  wire::AppendInt(row.value, 2, lease.ttl_seconds);
  wire::AppendInt(row.value, 3, lease.remaining_seconds);
  return row;
}

std::optional<LeaseRow> DecodeLease(std::string_view key, std::string_view value) {
  LeaseRow lease{.id = LeaseId{0}};
  wire::FieldReader reader(value);
  while (reader.Next()) {
    if (reader.type() != wire::Type::kVarint) return std::nullopt;
    const auto number = static_cast<std::int64_t>(reader.varint());
    if (reader.field() == 1) lease.id = LeaseId{number};
    if (reader.field() == 2) lease.ttl_seconds = number;
    if (reader.field() == 3) lease.remaining_seconds = number;
  }
  if (!reader.ok() || lease.id == LeaseId{0} || key != EncodeSigned(lease.id.value())) return std::nullopt;
  if (lease.ttl_seconds < 1 || lease.ttl_seconds > kTtlSecondsMax) return std::nullopt;
  lease.remaining_seconds = std::clamp<std::int64_t>(lease.remaining_seconds, 0, lease.ttl_seconds);
  return lease;
}

}  // namespace cairn::kv::etcd
