#include "kv/store/count/count_keys.h"

#include <algorithm>
#include <memory>
#include <numeric>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "kv/model/errors.h"
#include "kv/store/count/key_change_log.h"
#include "kv/store/count/rank_cache.h"
#include "kv/store/count/stored_ranks.h"
#include "kv/store/range/range_iterator.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

// A count caches a new table if it had to walk or replay this many spans' worth of keys.
constexpr std::int64_t kLongWalkSpans = 4;
constexpr std::int64_t kLongReplaySpans = 8;
// Replayed changes or copied boundaries that cost about as much as walking one key.
constexpr std::int64_t kStepsPerKey = 8;

class KeyCounter {
 public:
  KeyCounter(const View& view, const KeyRange& range, Revision revision, KeyBudget& budget)
      : view_(view),
        range_(range),
        revision_(revision),
        budget_(budget),
        log_(view.generation()->key_changes()),
        cache_(view.generation()->ranks()),
        span_keys_(view.generation()->options().count_span_keys) {
    if (revision <= view.generation()->current()) id_.revision = revision;
    id_.position = log_.PositionAfter(revision);
  }

  absl::StatusOr<std::int64_t> Run() {
    if (const auto match = cache_.Find(range_, id_, log_.first_position())) {
      CAIRN_RETURN_IF_ERROR(Charge(match->changes()));
      const Boundaries inner = match->table->Within(range_);
      std::int64_t keys = KeysBetween(inner);
      const auto correct = [&](std::string_view key, int delta) {
        if (!inner.front().IsAbove(key) && inner.back().IsAbove(key)) keys += delta;
      };
      if (log_.Replay(match->from, match->to, correct)) {
        CAIRN_ASSIGN_OR_RETURN(const std::int64_t edges, CountEdges(*match, inner));
        return keys + edges;
      }
    }
    CAIRN_ASSIGN_OR_RETURN(RankTable table, Walk(range_));
    const std::int64_t keys = KeysBetween(table.boundaries());
    if (keys >= kLongWalkSpans * span_keys_) cache_.Insert(id_, std::move(table), nullptr);
    return keys;
  }

 private:
  using Boundaries = std::span<const RankTable::Boundary>;

  absl::Status Charge(std::int64_t steps) {
    budget_.Charge(static_cast<std::uint64_t>(steps / kStepsPerKey));
    return budget_.TryConsume() ? absl::OkStatus() : errors::WouldBlock();
  }

  // The result has boundaries at both ends of `range`, the first with rank 0.
  absl::StatusOr<RankTable> Walk(const KeyRange& range) {
    RankTable table(span_keys_, cache_.max_table_bytes());
    table.Append({.key = range.begin});
    std::int64_t rank = 0;
    RangeIterator it(view_, range, schema::EndOf(revision_), budget_);
    for (; it.Valid(); it.Next(), ++rank) {
      if (rank - table.boundaries().back().rank >= table.span_keys())
        table.Append({.key = std::string(it.key()), .rank = rank});
      if (rank != kSpansBeforeStoredRanks * span_keys_) continue;
      const KeyRange rest{.begin = std::string(it.key()), .end = range.end, .unbounded = range.unbounded};
      CAIRN_ASSIGN_OR_RETURN(auto stored, FromStoredRanks(rest));
      if (stored.empty()) continue;
      const std::int64_t offset = rank - stored.front().rank;
      for (RankTable::Boundary& one : std::span(stored).subspan(1)) {
        one.rank += offset;
        table.Append(std::move(one));
      }
      return table;
    }
    CAIRN_RETURN_IF_ERROR(it.status());
    table.Append({.key = range.end, .unbounded = range.unbounded, .rank = rank});
    return table;
  }

  // Boundaries from one end of `range` to the other, or none if the stored ranks do not help.
  absl::StatusOr<std::vector<RankTable::Boundary>> FromStoredRanks(const KeyRange& range) {
    // The writer's view has no snapshot. Its tables are older than this one, so they have all later changes.
    const std::unique_ptr<KvSnapshot> own = view_.snapshot() == nullptr ? view_.kv().NewSnapshot() : nullptr;
    const KvSnapshot* const snapshot = own != nullptr ? own.get() : view_.snapshot();
    CAIRN_ASSIGN_OR_RETURN(const StoredRanks ranks, ReadRanks(view_.kv(), snapshot));
    const Boundaries inner = ranks.table.Within(range);
    const RevisionId at = schema::EndOf(revision_);
    std::vector<RankTable::Boundary> found;
    if (inner.size() < 2 || ranks.at > at) return found;

    if (inner.front().IsAbove(range.begin)) {
      CAIRN_ASSIGN_OR_RETURN(const std::int64_t keys, CountOnDisk(snapshot, Before(range, inner), ranks.at));
      found.push_back({.key = range.begin, .rank = inner.front().rank - keys});
    }
    found.insert(found.end(), inner.begin(), inner.end());
    if (const KeyRange after = After(range, inner); !after.IsEmpty()) {
      CAIRN_ASSIGN_OR_RETURN(const std::int64_t keys, CountOnDisk(snapshot, after, ranks.at));
      found.push_back({.key = range.end, .unbounded = range.unbounded, .rank = inner.back().rank + keys});
    }
    for (const auto& table : view_.tables()->unwritten)
      CAIRN_RETURN_IF_ERROR(ShiftRanks(*table, ranks.at, at, found, budget_));
    return found;
  }

  absl::StatusOr<std::int64_t> CountOnDisk(const KvSnapshot* snapshot, const KeyRange& range, RevisionId at) {
    std::int64_t keys = 0;
    RangeIterator it(view_.kv(), snapshot, range, at, budget_);
    for (; it.Valid(); it.Next()) ++keys;
    CAIRN_RETURN_IF_ERROR(it.status());
    return keys;
  }

  static KeyRange Before(const KeyRange& range, Boundaries inner) {
    return {.begin = range.begin, .end = inner.front().key};
  }
  static KeyRange After(const KeyRange& range, Boundaries inner) {
    if (inner.back().unbounded) return {};
    return {.begin = inner.back().key, .end = range.end, .unbounded = range.unbounded};
  }

  // The keys of the range before and after `inner`.
  absl::StatusOr<std::int64_t> CountEdges(const RankCache::Match& match, Boundaries inner) {
    const KeyRange after = After(range_, inner);
    CAIRN_ASSIGN_OR_RETURN(const RankTable head, Walk(Before(range_, inner)));
    CAIRN_ASSIGN_OR_RETURN(const RankTable tail, Walk(after));
    const std::int64_t keys = KeysBetween(head.boundaries()) + KeysBetween(tail.boundaries());
    if (keys >= kLongWalkSpans * match.table->span_keys() ||
        match.changes() >= kLongReplaySpans * span_keys_) {
      CAIRN_RETURN_IF_ERROR(Charge(std::ssize(match.table->boundaries()) + match.changes()));
      CacheUpdated(match, inner, head.boundaries(), after.IsEmpty() ? Boundaries() : tail.boundaries());
    }
    return keys;
  }

  // Caches the matched table as of this count's state, with the boundaries found in the edges.
  void CacheUpdated(const RankCache::Match& match, Boundaries inner, Boundaries head, Boundaries tail) {
    const Boundaries old = match.table->boundaries();
    std::vector<std::int64_t> shifts(old.size() + 1);
    const auto shift = [&](std::string_view key, int delta) {
      shifts[match.table->FirstAbove(key)] += delta;
    };
    if (!log_.Replay(match.from, match.to, shift)) return;
    std::partial_sum(shifts.begin(), shifts.end(), shifts.begin());

    RankTable table(match.table->span_keys(), cache_.max_table_bytes());
    const auto append = [&table](Boundaries boundaries, std::int64_t offset) {
      for (const RankTable::Boundary& one : boundaries)
        table.Append({.key = one.key, .unbounded = one.unbounded, .rank = one.rank + offset});
    };
    for (std::size_t i = 0; i < old.size(); ++i) {
      const std::int64_t rank = old[i].rank + shifts[i];
      // `head` ends, and `tail` starts, with the old boundary.
      if (&old[i] == &inner.front() && head.front().key != old[i].key) {
        append(head, rank - KeysBetween(head));
      } else if (&old[i] == &inner.back() && !tail.empty()) {
        append(tail, rank);
      } else {
        append(old.subspan(i, 1), shifts[i]);
      }
    }
    cache_.Insert(id_, std::move(table), &match);
  }

  const View& view_;
  const KeyRange& range_;
  const Revision revision_;
  KeyBudget& budget_;
  const KeyChangeLog& log_;
  RankCache& cache_;
  const std::int64_t span_keys_;
  KeySetId id_;
};

}  // namespace

absl::StatusOr<std::int64_t> CountKeys(const View& view, const KeyRange& range, Revision revision,
                                       KeyBudget& budget) {
  if (range.IsEmpty()) return 0;
  return KeyCounter(view, range, revision, budget).Run();
}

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
