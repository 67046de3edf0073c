#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "kv/store/compaction/index_scan.h"

namespace cairn::kv {

// How much dead space may stay.
struct ReclaimGoal {
  std::uint64_t room = UINT64_MAX;  // What the quota and the disk would leave free without any dead bytes.
  bool everything = false;          // For a defragmentation.
};

// Returns the disk space of what one scan has found dead, a table at a time (ADR 39).
//
// REQUIRES: the compact revision and the watermark are durable. Otherwise a crash would bring back reads of
// records that are gone.
class Reclaimer {
 public:
  enum class Result : std::uint8_t { kWorked, kPinned, kEngineIsBusy, kFinished };

  // The size of `index` or `versions` when the scan began.
  struct FamilySize {
    Family family;
    std::uint64_t bytes = 0;
    std::uint64_t row_bytes = 0;
    std::uint64_t rows = 0;
    std::uint64_t tombstones = 0;
  };
  static absl::StatusOr<std::vector<FamilySize>> MeasureIndex(OrderedKv& kv);

  // Without `by_tables`, no tombstone is dropped before its record.
  Reclaimer(OrderedKv& kv, const StoreOptions& options, Survivors survivors, std::vector<FamilySize> index,
            bool by_tables);

  // After an error, reopen the store.
  absl::StatusOr<Result> Step(const ReclaimGoal& goal);

  // Whether a snapshot from before this object exists, which may read what is dead.
  [[nodiscard]] bool IsPinned() const;
  // Of the records, in the tables as they are now.
  [[nodiscard]] absl::StatusOr<std::uint64_t> DeadBytes() const;
  // Whether a table was left as it is because the disk is full.
  [[nodiscard]] bool lacked_space() const { return !failed_.empty(); }

 private:
  struct Weighed : TableFile {
    std::uint64_t dead_bytes = 0;
    bool all_dead = false;
    bool may_have_dead = false;
    bool overlaps = false;  // With another table.
  };
  // The rewrite of `index` or `versions`, from the top level down.
  struct Descent {
    Family family;
    std::set<std::string> old_tables = {};
    int level = -1;
    std::set<std::string> waiting = {};  // In that level.
  };

  [[nodiscard]] absl::StatusOr<std::vector<Weighed>> Weigh() const;
  [[nodiscard]] Weighed Weigh(const TableFile& table) const;
  void ShareOut(std::uint64_t dead_bytes, std::span<Weighed> group) const;
  [[nodiscard]] std::span<const Weighed> ChooseEmptiest(std::span<const Weighed> tables,
                                                        const ReclaimGoal& goal) const;
  [[nodiscard]] std::span<const Weighed> ChooseSmallNeighbours(std::span<const Weighed> tables) const;
  [[nodiscard]] bool IsWorthRewriting(const FamilySize& size, const ReclaimGoal& goal) const;
  absl::StatusOr<Result> Reclaim(std::span<const Weighed> tables);
  absl::StatusOr<Result> Descend();
  absl::StatusOr<Result> Rewrite(Family family, const std::vector<std::string>& names, int level);

  OrderedKv& kv_;
  TableFiles& files_ = kv_.files();
  const StoreOptions& options_;
  const Survivors survivors_;
  std::vector<FamilySize> index_;  // The families that are not yet rewritten.
  const bool by_tables_;
  const std::uint64_t last_write_ = files_.last_write();
  // By first and last key, because each step weighs all tables.
  mutable std::map<std::pair<std::string, std::string>, LiveRecords::Totals> live_;
  bool waits_for_snapshot_ = false;
  std::set<std::string> rewritten_;  // The new tables, which have nothing dead.
  std::set<std::string> failed_;
  std::optional<Descent> descent_;
};

}  // namespace cairn::kv
