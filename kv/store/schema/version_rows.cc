#include "kv/store/schema/version_rows.h"

#include <fmt/format.h>

#include <array>

#include "kv/model/wire.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::kv::schema {
namespace {

constexpr char kPackedMark = '\0';  // No protobuf message, and so no plain row, begins with it.

void AppendNumbers(std::string& out, std::initializer_list<std::int64_t> numbers) {
  for (const std::int64_t number : numbers) wire::AppendVarint(out, static_cast<std::uint64_t>(number));
}

template <std::size_t kCount>
std::optional<std::array<std::int64_t, kCount>> TakeNumbers(std::string_view& bytes) {
  std::array<std::int64_t, kCount> numbers{};
  for (std::int64_t& number : numbers) {
    const std::optional<std::uint64_t> taken = wire::TakeVarint(bytes);
    if (!taken) return std::nullopt;
    number = static_cast<std::int64_t>(*taken);
  }
  return numbers;
}

std::optional<RevisionId> TakeUntil(std::string_view& value) {
  if (!IsPackedRow(value)) return std::nullopt;
  value.remove_prefix(1);
  const auto numbers = TakeNumbers<2>(value);
  if (!numbers) return std::nullopt;
  const auto [main, sub] = *numbers;
  if (main <= 0 || sub < 0 || sub > kSubMax) return std::nullopt;
  return RevisionId{.main = Revision{main}, .sub = sub};
}

std::optional<VersionInfo> TakeVersion(std::string_view& value, RevisionId newer) {
  const auto numbers = TakeNumbers<6>(value);
  if (!numbers) return std::nullopt;
  const auto [age, sub, size_and_kind, create, version, lease] = *numbers;
  if (age < 0 || age >= newer.main.value() || sub < 0 || sub > kSubMax || (age == 0 && sub >= newer.sub))
    return std::nullopt;
  return VersionInfo{.id = {.main = Revision{newer.main.value() - age}, .sub = sub},
                     .create = Revision{create},
                     .version = version,
                     .lease = LeaseId{lease},
                     .deletion = size_and_kind % 2 != 0,
                     .size = static_cast<std::uint32_t>(size_and_kind / 2)};
}

}  // namespace

std::optional<VersionInfo> VersionRow::At(RevisionId at) const {
  if (until && *until <= at) return std::nullopt;
  for (const VersionInfo& version : versions) {
    if (version.id <= at) return version;
  }
  return std::nullopt;
}

std::string EncodeVersionRow(const VersionRow& row) {
  CAIRN_ASSERT(!row.versions.empty() && row.versions.size() <= (row.until ? kMaxVersionsPerRow : 1),
               "a row of {} versions", row.versions.size());
  if (!row.until) return EncodeVersion(row.versions.front());
  std::string out(1, kPackedMark);
  out.reserve(16 * (row.versions.size() + 1));
  RevisionId newer = *row.until;
  AppendNumbers(out, {newer.main.value(), newer.sub});
  for (const VersionInfo& info : row.versions) {
    CAIRN_ASSERT(info.id < newer, "revision {} was replaced by {}", info.id.main, newer.main);
    AppendNumbers(out, {newer.main.value() - info.id.main.value(), info.id.sub,
                        2 * std::int64_t{info.size} + (info.deletion ? 1 : 0), info.create.value(),
                        info.version, info.lease.value()});
    newer = info.id;
  }
  return out;
}

absl::StatusOr<VersionRow> DecodeVersionRow(std::string_view value) {
  VersionRow row;
  if (!IsPackedRow(value)) {
    CAIRN_ASSIGN_OR_RETURN(row.versions.emplace_back(), DecodeVersion(value));
    return row;
  }
  std::string_view rest = value;
  row.until = TakeUntil(rest);
  while (row.until && row.versions.size() < kMaxVersionsPerRow) {
    const std::optional<VersionInfo> version =
        TakeVersion(rest, row.versions.empty() ? *row.until : row.versions.back().id);
    if (!version) break;
    row.versions.push_back(*version);
    if (rest.empty()) return row;
  }
  return absl::DataLossError(
      fmt::format("store: a row of versions of {} bytes cannot be decoded", value.size()));
}

bool IsPackedRow(std::string_view value) { return value.starts_with(kPackedMark); }

bool IsExpiredRow(std::string_view value, Revision compacted) {
  const std::optional<RevisionId> until = TakeUntil(value);
  return until && until->main < compacted;
}

absl::StatusOr<bool> ExpiresByTables(OrderedKv& kv) {
  CAIRN_ASSIGN_OR_RETURN(const Revision format, ReadMeta(kv, kFormatRow, DecodeRevision, Revision{0}));
  return format.value() >= kFormatWithPackedRows;
}

absl::StatusOr<std::optional<VersionInfo>> OlderVersion(OrderedKv& kv, const KvSnapshot* snapshot,
                                                        std::string_view key, RevisionId at) {
  const std::string from = HistoryKey(key, at);
  // Bounded to this key, because a wider cursor would scan the tombstones that follow it.
  const auto cursor = kv.NewCursor(Family::kVersions, {.lower = from, .upper = IndexAfter(key)}, snapshot);
  cursor->Seek(from);
  if (!cursor->Valid()) {
    CAIRN_RETURN_IF_ERROR(cursor->status());
    return std::nullopt;
  }
  const absl::StatusOr<VersionRow> row = DecodeVersionRow(cursor->value());
  if (!row.ok()) return row.status();
  return row->At(at);
}

}  // namespace cairn::kv::schema
