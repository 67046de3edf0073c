#include "kv/store/count/refine_ranks.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "kv/store/count/stored_ranks.h"
#include "kv/store/range/range_iterator.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

constexpr std::int64_t kCachedSpansPerStoredSpan = 4;
constexpr std::int64_t kCachedSpansPerRefinement = 1024;  // A write-behind or flush may wait for one step.

// Walks from the last boundary towards `end`, and appends one for each span. Returns the rank of `end`, or
// nullopt if `keys_left` ran out.
absl::StatusOr<std::optional<std::int64_t>> AppendSpans(OrderedKv& kv, const RankTable::Boundary& end,
                                                        StoredRanks& ranks, std::int64_t& keys_left) {
  RankTable& table = ranks.table;
  KeyBudget unlimited = KeyBudget::Unlimited();
  std::int64_t rank = table.boundaries().back().rank;
  RangeIterator it(kv, nullptr,
                   {.begin = table.boundaries().back().key, .end = end.key, .unbounded = end.unbounded},
                   ranks.at, unlimited);
  for (; it.Valid(); it.Next(), ++rank, --keys_left) {
    if (rank - table.boundaries().back().rank < table.span_keys()) continue;
    table.Append({.key = std::string(it.key()), .rank = rank});
    if (keys_left <= 0) return std::nullopt;
  }
  CAIRN_RETURN_IF_ERROR(it.status());
  return rank;
}

// Returns whether it changed `ranks`.
absl::StatusOr<bool> SplitAndExtend(OrderedKv& kv, StoredRanks& ranks, std::int64_t span_keys,
                                    std::int64_t& keys_left) {
  RankTable& table = ranks.table;
  const RankTable old = std::exchange(table, NewStoredTable(span_keys));
  bool changed = false;
  for (const RankTable::Boundary& next : old.boundaries().subspan(1)) {
    if (keys_left > 0 && next.rank - table.boundaries().back().rank > 3 * table.span_keys()) {
      CAIRN_ASSIGN_OR_RETURN(const auto rank, AppendSpans(kv, next, ranks, keys_left));
      if (rank.value_or(next.rank) != next.rank) {
        table = NewStoredTable(span_keys);  // The ranks are derived from the index, so it wins.
        break;
      }
      changed = true;
    }
    table.Append(next);
  }
  if (keys_left <= 0) return true;
  if (table.boundaries().back().unbounded) return changed;
  CAIRN_ASSIGN_OR_RETURN(const auto total, AppendSpans(kv, {.key = {}, .unbounded = true}, ranks, keys_left));
  if (total) table.Append({.key = {}, .unbounded = true, .rank = *total});
  return true;
}

}  // namespace

absl::StatusOr<bool> RefineRanks(OrderedKv& kv, std::int64_t count_span_keys) {
  CAIRN_ASSIGN_OR_RETURN(StoredRanks ranks, ReadRanks(kv, nullptr));
  const std::int64_t span_keys =
      std::max(ranks.table.span_keys(), kCachedSpansPerStoredSpan * count_span_keys);
  std::int64_t keys_left = kCachedSpansPerRefinement * count_span_keys;
  CAIRN_ASSIGN_OR_RETURN(const bool changed, SplitAndExtend(kv, ranks, span_keys, keys_left));
  if (!changed) return false;
  const std::unique_ptr<WriteBatch> batch = kv.NewBatch();
  batch->Put(Family::kMeta, kRanksRow, EncodeRanks(ranks));
  CAIRN_RETURN_IF_ERROR(kv.Write(*batch));
  return keys_left <= 0;
}

}  // namespace cairn::kv
