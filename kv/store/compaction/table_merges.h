#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "kv/store/compaction/plan.h"
#include "kv/store/options.h"
#include "kv/store/table_files.h"

// Merges that the engine would not make by itself.
namespace cairn::kv {

// The engine is about to move or merge the table.
inline bool IsBusy(const TableFile& table) { return table.level == 0 || table.being_compacted; }

struct Rewritten {
  compaction::Outcome outcome = compaction::Outcome::kWorked;
  std::vector<std::string> tables = {};  // The new ones.
};
// TableFiles::Rewrite(), unless it would not fit or would free nothing. The result is expected to have
// `bytes`.
absl::StatusOr<Rewritten> RewriteIfItFits(OrderedKv& kv, Family family, std::span<const TableFile> tables,
                                          int level, std::uint64_t bytes);
// Whether rewriting `table` has to wait for the end of a checkpoint.
bool IsPinnedByCheckpoint(OrderedKv& kv, const TableFile& table);

// Merges one run of small tables, if any family has one. The engine never merges tables that do not overlap,
// so each flush of rising keys would leave one for good.
absl::StatusOr<compaction::Outcome> MergeSmallTables(OrderedKv& kv, const StoreOptions& options);

// Merges the tables that hold `rows` of a family into the last level, from the top level down. That drops the
// tombstones among them, and what the family's filter drops.
class Descent {
 public:
  Descent(OrderedKv& kv, Family family, CursorBounds rows = {})
      : kv_(kv), family_(family), rows_(std::move(rows)) {}

  absl::StatusOr<compaction::Outcome> Step();

 private:
  [[nodiscard]] bool Covers(const TableFile& table) const;
  absl::StatusOr<compaction::Outcome> MergeDown(std::span<const TableFile> all, std::vector<TableFile> chosen,
                                                int below);

  OrderedKv& kv_;
  Family family_;
  CursorBounds rows_;
  std::set<std::string> old_tables_;  // Those to rewrite in the last level.
  int level_ = -1;
  std::set<std::string> waiting_;  // In that level.
};

}  // namespace cairn::kv
