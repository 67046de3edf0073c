#include "kv/store/schema/schema.h"

#include <endian.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <bit>

#include "kv/model/wire.h"
#include "raft/base/assert.h"
#include "raft/base/byte_order.h"
#include "raft/base/status.h"

namespace cairn::kv::schema {
namespace {

constexpr std::uint8_t kDeletionBit = 1;
constexpr std::uint8_t kPreviousBit = 2;

// A user key may contain any byte. Zero is written as 00 ff and the end as 00 01, so that rows sort like keys
// and no row is a prefix of another key's row.
constexpr char kEscaped = '\xff';
constexpr std::string_view kEnd("\0\x01", 2);
constexpr std::string_view kAfterEnd("\0\x02", 2);

void AppendBigEndian(std::string& out, std::uint64_t value, std::size_t bytes) {
  const auto all = std::bit_cast<std::array<char, sizeof(value)>>(htobe64(value));
  out.append(all.data() + all.size() - bytes, bytes);
}

void AppendId(std::string& out, RevisionId id) {
  CAIRN_ASSERT(id.sub >= 0 && id.sub <= kSubMax, "sub revision {} of {}", id.sub, id.main);
  AppendBigEndian(out, static_cast<std::uint64_t>(id.main.value()), 8);
  AppendBigEndian(out, static_cast<std::uint64_t>(id.sub), 4);
}

RevisionId IdOf(std::string_view bytes) {
  return {.main = Revision{static_cast<std::int64_t>(FromBigEndian(bytes.substr(0, 8)))},
          .sub = static_cast<std::int64_t>(FromBigEndian(bytes.substr(8, 4)))};
}

absl::Status Damaged(std::string_view what, std::string_view value) {
  return absl::DataLossError(fmt::format("store: {} of {} bytes cannot be decoded", what, value.size()));
}

void AppendEscaped(std::string& out, std::string_view user_key) {
  for (std::size_t zero = user_key.find('\0'); zero != std::string_view::npos; zero = user_key.find('\0')) {
    out.append(user_key.substr(0, zero + 1));
    out.push_back(kEscaped);
    user_key.remove_prefix(zero + 1);
  }
  out.append(user_key);
}

std::string EscapedKey(std::string_view user_key, std::string_view end) {
  std::string out;
  out.reserve(user_key.size() + end.size());
  AppendEscaped(out, user_key);
  out.append(end);
  return out;
}

// Calls `set(field, value)` for each field of a message of varints. Returns false if it is malformed.
template <typename Set>
bool DecodeNumbers(std::string_view bytes, Set&& set) {
  wire::FieldReader reader(bytes);
  while (reader.Next()) {
    if (reader.type() != wire::Type::kVarint) return false;
    set(reader.field(), static_cast<std::int64_t>(reader.varint()));
  }
  return reader.ok();
}

}  // namespace

std::string RevisionKey(RevisionId id) {
  std::string out;
  out.reserve(kRevisionBytes);
  AppendId(out, id);
  return out;
}

absl::StatusOr<RevisionId> DecodeRevisionKey(std::string_view key) {
  if (key.size() != kRevisionBytes) return Damaged("revision key", key);
  return IdOf(key);
}

std::string ChangeHead(ChangeKind kind, std::optional<RevisionId> previous) {
  std::string out;
  out.push_back(
      static_cast<char>((kind == ChangeKind::kDeletion ? kDeletionBit : 0) | (previous ? kPreviousBit : 0)));
  if (previous) AppendId(out, *previous);
  return out;
}

absl::StatusOr<Change> DecodeChange(std::string_view value) {
  if (value.empty()) return Damaged("change", value);
  const auto type = static_cast<std::uint8_t>(value.front());
  if (type > (kDeletionBit | kPreviousBit)) return Damaged("change of an unknown type", value);
  Change change{.deletion = (type & kDeletionBit) != 0, .previous = std::nullopt, .record = value.substr(1)};
  if ((type & kPreviousBit) != 0) {
    if (change.record.size() < kRevisionBytes) return Damaged("change", value);
    change.previous = IdOf(change.record);
    change.record.remove_prefix(kRevisionBytes);
  }
  return change;
}

absl::Status MalformedRecord(RevisionId id) {
  return absl::DataLossError(fmt::format("store: the record {}.{} is not a key and value", id.main, id.sub));
}

absl::Status MissingRecord(RevisionId id) {
  return absl::DataLossError(
      fmt::format("store: the index names a record at {}.{} that is not there", id.main, id.sub));
}

std::string LatestKey(std::string_view user_key) { return EscapedKey(user_key, kEnd); }

std::string HistoryKey(std::string_view user_key, RevisionId id) {
  return HistoryKeyOfRow(LatestKey(user_key), id);
}

std::string HistoryKeyOfRow(std::string_view latest_row, RevisionId id) {
  std::string out;
  out.reserve(latest_row.size() + kRevisionBytes);
  out.append(latest_row);
  // Inverted, kNeverCompacted would sort before the key's newest row instead of after its oldest.
  AppendBigEndian(out, ~static_cast<std::uint64_t>(std::max<std::int64_t>(id.main.value(), 0)), 8);
  AppendBigEndian(out, ~static_cast<std::uint64_t>(id.sub), 4);
  return out;
}

std::optional<RevisionId> IdOfHistoryKey(std::string_view row) {
  if (row.size() < kRevisionBytes) return std::nullopt;
  const std::size_t at = row.size() - kRevisionBytes;
  const RevisionId inverted = IdOf(row.substr(at));
  if (!row.substr(0, at).ends_with(kEnd) || inverted.main >= Revision{0}) return std::nullopt;
  return RevisionId{.main = Revision{~inverted.main.value()}, .sub = kSubMax - inverted.sub};
}

std::string IndexLower(std::string_view user_key) { return EscapedKey(user_key, {}); }
std::string IndexAfter(std::string_view user_key) { return EscapedKey(user_key, kAfterEnd); }

absl::StatusOr<std::string_view> UserKeyOf(std::string_view row, std::string& scratch) {
  std::size_t zero = row.find('\0');
  if (zero == std::string_view::npos || zero + 1 >= row.size()) return Damaged("index key", row);
  if (row[zero + 1] == kEnd[1]) return row.substr(0, zero);  // Nothing was escaped.
  scratch.clear();
  std::string_view rest = row;
  while (zero != std::string_view::npos && zero + 1 < rest.size()) {
    scratch.append(rest.substr(0, zero));
    if (rest[zero + 1] == kEnd[1]) return std::string_view(scratch);
    scratch.push_back('\0');
    rest.remove_prefix(zero + 2);
    zero = rest.find('\0');
  }
  return Damaged("index key", row);
}

std::string EncodeVersion(const VersionInfo& info) {
  std::string out;
  wire::AppendInts(out, 1,
                   {info.id.main.value(), info.id.sub, info.create.value(), info.version, info.lease.value(),
                    info.deletion ? 1 : 0, static_cast<std::int64_t>(info.hash), info.size});
  return out;
}

absl::StatusOr<VersionInfo> DecodeVersion(std::string_view value) {
  VersionInfo info;
  const bool decoded = DecodeNumbers(value, [&info](std::uint32_t field, std::int64_t number) {
    if (field == 1) info.id.main = Revision{number};
    if (field == 2) info.id.sub = number;
    if (field == 3) info.create = Revision{number};
    if (field == 4) info.version = number;
    if (field == 5) info.lease = LeaseId{number};
    if (field == 6) info.deletion = number != 0;
    if (field == 7) info.hash = static_cast<std::uint64_t>(number);
    if (field == 8) info.size = static_cast<std::uint32_t>(number);
  });
  if (!decoded || info.id.main.value() <= 0 || info.id.sub < 0 || info.id.sub > kSubMax)
    return Damaged("index entry", value);
  return info;
}

absl::StatusOr<std::optional<VersionInfo>> LatestVersion(OrderedKv& kv, const KvSnapshot* snapshot,
                                                         std::string_view row) {
  CAIRN_ASSIGN_OR_RETURN(const auto stored, kv.Get(Family::kIndex, row, snapshot));
  if (stored == nullptr) return std::nullopt;
  return DecodeVersion(stored->bytes());
}

std::string EncodeState(const StateRow& state) {
  std::string out;
  wire::AppendInt(out, 1, static_cast<std::int64_t>(state.applied.index.value()));
  wire::AppendInt(out, 2, static_cast<std::int64_t>(state.applied.term.value()));
  wire::AppendInt(out, 3, static_cast<std::int64_t>(state.time.value()));
  wire::AppendInt(out, 4, state.revision.value());
  wire::AppendInt(out, 5, state.live_keys);
  wire::AppendInt(out, 6, static_cast<std::int64_t>(state.sum));
  return out;
}

absl::StatusOr<StateRow> DecodeState(std::string_view value) {
  StateRow state{.applied = {}, .time = {}, .revision = Revision{0}, .live_keys = 0};
  const bool decoded = DecodeNumbers(value, [&state](std::uint32_t field, std::int64_t number) {
    if (field == 1) state.applied.index = raft::Index{static_cast<std::uint64_t>(number)};
    if (field == 2) state.applied.term = raft::Term{static_cast<std::uint64_t>(number)};
    if (field == 3) state.time = ClusterTime{static_cast<std::uint64_t>(number)};
    if (field == 4) state.revision = Revision{number};
    if (field == 5) state.live_keys = number;
    if (field == 6) state.sum = static_cast<std::uint64_t>(number);
  });
  if (!decoded || state.revision < kFirstRevision || state.live_keys < 0) return Damaged("state row", value);
  return state;
}

std::string EncodeRevision(Revision revision) {
  std::string out;
  AppendBigEndian(out, static_cast<std::uint64_t>(revision.value()), 8);
  return out;
}

absl::StatusOr<Revision> DecodeRevision(std::string_view value) {
  if (value.size() != 8) return Damaged("revision", value);
  return Revision{static_cast<std::int64_t>(FromBigEndian(value))};
}

std::string EncodeCompaction(const Compaction& compaction) {
  std::string out;
  AppendBigEndian(out, static_cast<std::uint64_t>(compaction.done.value()), 8);
  AppendBigEndian(out, static_cast<std::uint64_t>(compaction.target.value()), 8);
  AppendId(out, compaction.next);
  return out;
}

absl::StatusOr<Compaction> DecodeCompaction(std::string_view value) {
  if (value.size() != 16 + kRevisionBytes) return Damaged("compaction row", value);
  return Compaction{.done = Revision{static_cast<std::int64_t>(FromBigEndian(value.substr(0, 8)))},
                    .target = Revision{static_cast<std::int64_t>(FromBigEndian(value.substr(8, 8)))},
                    .next = IdOf(value.substr(16))};
}

std::string EncodeLastScan(const LastScan& last) {
  std::string out;
  for (const std::uint64_t number : {last.applied.value(), static_cast<std::uint64_t>(last.scanned.value()),
                                     last.dead_bytes, last.replaced_bytes})
    AppendBigEndian(out, number, 8);
  return out;
}

absl::StatusOr<LastScan> DecodeLastScan(std::string_view value) {
  if (value.size() != 32) return Damaged("row of the last scan", value);
  const auto number = [value](std::size_t field) { return FromBigEndian(value.substr(8 * field, 8)); };
  return LastScan{.applied = raft::Index{number(0)},
                  .scanned = Revision{static_cast<std::int64_t>(number(1))},
                  .dead_bytes = number(2),
                  .replaced_bytes = number(3)};
}

}  // namespace cairn::kv::schema
