#include "kv/store/count/stored_ranks.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "kv/model/errors.h"
#include "kv/model/key_value.h"
#include "kv/model/wire.h"
#include "kv/store/schema/schema.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

constexpr std::size_t kStoredRanksBytes = 256 << 10;        // In memory. Each write-behind rewrites the row.
constexpr std::uint64_t kMaxRank = std::uint64_t{1} << 48;  // Keeps sums of decoded numbers from overflowing.

bool TakeRankNumber(std::string_view& row, std::uint64_t most, std::int64_t& number) {
  const std::optional<std::uint64_t> taken = wire::TakeVarint(row);
  number = static_cast<std::int64_t>(taken.value_or(0));
  return taken && *taken <= most;
}

bool TakeBoundary(std::string_view& row, RankTable& table) {
  std::int64_t rank = 0;
  std::int64_t size = 0;
  if (!TakeRankNumber(row, kMaxRank, rank) || !TakeRankNumber(row, INT64_MAX, size) || size > std::ssize(row))
    return false;
  RankTable::Boundary next{.key = std::string(row.substr(0, static_cast<std::size_t>(size))),
                           .unbounded = size == 0,
                           .rank = rank};
  row.remove_prefix(next.key.size());
  const RankTable::Boundary& last = table.boundaries().back();
  if (last.unbounded || !next.IsAbove(last.key) || next.rank < last.rank) return false;
  table.Append(std::move(next));
  return true;
}

// Key tables are written in order, so the on-disk index then has all earlier changes too.
absl::StatusOr<bool> IsInDiskIndex(OrderedKv& kv, RevisionId id) {
  CAIRN_ASSIGN_OR_RETURN(const auto row, kv.Get(Family::kRevisions, schema::RevisionKey(id)));
  if (row == nullptr) return false;
  CAIRN_ASSIGN_OR_RETURN(const schema::Change change, schema::DecodeChange(row->bytes()));
  const std::optional<KeyValueView> record = DecodeKeyValue(change.record);
  if (!record) return false;
  CAIRN_ASSIGN_OR_RETURN(const std::optional<VersionInfo> latest,
                         schema::LatestVersion(kv, nullptr, schema::LatestKey(record->key)));
  return latest && latest->id >= id;
}

}  // namespace

RankTable NewStoredTable(std::int64_t span_keys) {
  RankTable table(span_keys, kStoredRanksBytes);
  table.Append({});
  return table;
}

std::string EncodeRanks(const StoredRanks& ranks) {
  std::string row;
  for (const std::int64_t number :
       {ranks.watermark.value(), ranks.at.main.value(), ranks.at.sub, ranks.table.span_keys()}) {
    wire::AppendVarint(row, static_cast<std::uint64_t>(number));
  }
  for (const RankTable::Boundary& boundary : ranks.table.boundaries().subspan(1)) {
    wire::AppendVarint(row, static_cast<std::uint64_t>(boundary.rank));
    wire::AppendVarint(row, boundary.key.size());
    row += boundary.key;
  }
  return row;
}

std::optional<StoredRanks> DecodeRanks(std::string_view row) {
  std::int64_t watermark = 0;
  std::int64_t main = 0;
  std::int64_t sub = 0;
  std::int64_t span_keys = 0;
  if (!TakeRankNumber(row, INT64_MAX, watermark) || !TakeRankNumber(row, INT64_MAX, main) ||
      !TakeRankNumber(row, schema::kSubMax, sub) || !TakeRankNumber(row, 2 * kMaxRank, span_keys) ||
      span_keys == 0) {
    return std::nullopt;
  }
  StoredRanks ranks{.watermark = Revision{watermark},
                    .at = {.main = Revision{main}, .sub = sub},
                    .table = NewStoredTable(span_keys)};
  while (!row.empty()) {
    if (!TakeBoundary(row, ranks.table)) return std::nullopt;
  }
  return ranks;
}

absl::StatusOr<StoredRanks> ReadRanks(OrderedKv& kv, const KvSnapshot* snapshot) {
  CAIRN_ASSIGN_OR_RETURN(
      const Revision watermark,
      schema::ReadMeta(kv, schema::kWatermarkRow, schema::DecodeRevision, Revision{0}, snapshot));
  CAIRN_ASSIGN_OR_RETURN(
      std::optional<StoredRanks> ranks,
      schema::ReadMeta(kv, kRanksRow, DecodeRanks, std::optional<StoredRanks>(), snapshot));
  if (ranks && ranks->watermark == watermark) return *std::move(ranks);
  return StoredRanks{.watermark = watermark, .at = schema::EndOf(watermark), .table = NewStoredTable(1)};
}

absl::Status RollBackRanks(OrderedKv& kv, Revision revision, WriteBatch& batch) {
  CAIRN_ASSIGN_OR_RETURN(const StoredRanks ranks, ReadRanks(kv, nullptr));
  if (ranks.at.main <= ranks.watermark) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const bool indexed, IsInDiskIndex(kv, ranks.at));
  if (ranks.at.main > revision || !indexed) batch.Delete(Family::kMeta, kRanksRow);
  return absl::OkStatus();
}

absl::Status ShiftRanks(const KeyTable& table, RevisionId from, RevisionId to,
                        std::span<RankTable::Boundary> boundaries, KeyBudget& budget) {
  KeyTable::Iterator it(table);
  it.Seek(boundaries.front().key, schema::EndOf(Revision{INT64_MAX}));
  std::int64_t shift = 0;
  for (RankTable::Boundary& boundary : boundaries) {
    for (; it.Valid() && boundary.IsAbove(it.key()); it.NextKey()) {
      if (!budget.TryConsume()) return errors::WouldBlock();
      shift += static_cast<int>(it.IsLiveAt(to)) - static_cast<int>(it.IsLiveAt(from));
    }
    boundary.rank += shift;
  }
  return absl::OkStatus();
}

absl::Status AdvanceRanks(OrderedKv& kv, const KeyIndex::Frozen& frozen, WriteBatch& batch) {
  CAIRN_ASSIGN_OR_RETURN(const StoredRanks old, ReadRanks(kv, nullptr));
  // After a restart, tables can end at other changes than before.
  StoredRanks ranks{.watermark = frozen.last,
                    .at = std::max({old.at, schema::EndOf(frozen.last), frozen.table->last_inserted()}),
                    .table = RankTable(old.table.span_keys(), kStoredRanksBytes)};
  std::vector boundaries(old.table.boundaries().begin(), old.table.boundaries().end());
  KeyBudget unlimited = KeyBudget::Unlimited();
  CAIRN_RETURN_IF_ERROR(ShiftRanks(*frozen.table, old.at, ranks.at, boundaries, unlimited));
  for (RankTable::Boundary& boundary : boundaries) ranks.table.Append(std::move(boundary));
  batch.Put(Family::kMeta, kRanksRow, EncodeRanks(ranks));
  return absl::OkStatus();
}

}  // namespace cairn::kv
