#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "kv/store/count/rank_cache.h"
#include "kv/store/index/key_index.h"
#include "kv/store/key_budget.h"
#include "kv/store/ordered_kv.h"

// A coarse rank table of the on-disk index, kept in `meta` (docs/internals/store.md). Only the thread
// that runs the write-behind changes it.
namespace cairn::kv {

inline constexpr std::string_view kRanksRow = "ranks";
// Walking this many spans of a cached table costs about as much as reading the row.
inline constexpr std::int64_t kSpansBeforeStoredRanks = 8;

struct StoredRanks {
  Revision watermark;  // Earlier releases advance the store's watermark without updating the ranks.
  RevisionId at;    // The last change counted. A key table may end within the revision after the watermark.
  RankTable table;  // Starts at the empty key. Its last boundary is unbounded once it is complete.
};

// Has only the first boundary.
RankTable NewStoredTable(std::int64_t span_keys);

std::string EncodeRanks(const StoredRanks& ranks);
std::optional<StoredRanks> DecodeRanks(std::string_view row);

// A row that is missing, stale or malformed gives a table without spans. The on-disk index in `snapshot` is
// readable at `at`, because compaction waits for the write-behind.
absl::StatusOr<StoredRanks> ReadRanks(OrderedKv& kv, const KvSnapshot* snapshot);

// Deletes the ranks if they count changes after `revision`, or part of a request that an earlier release has
// rolled back in the on-disk index.
absl::Status RollBackRanks(OrderedKv& kv, Revision revision, WriteBatch& batch);

// Adds to each rank the keys that `table` created, less those that it deleted, after `from` and up to `to`.
// errors::WouldBlock() when the budget is spent.
absl::Status ShiftRanks(const KeyTable& table, RevisionId from, RevisionId to,
                        std::span<RankTable::Boundary> boundaries, KeyBudget& budget);

// Counts the changes of `frozen`. `batch` must be the one that advances the watermark.
absl::Status AdvanceRanks(OrderedKv& kv, const KeyIndex::Frozen& frozen, WriteBatch& batch);

}  // namespace cairn::kv
