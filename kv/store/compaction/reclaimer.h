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
#include "kv/store/compaction/plan.h"
#include "kv/store/compaction/table_merges.h"

namespace cairn::kv {

// Returns the disk space of what one scan has found dead, a table at a time (docs/internals/store.md).
//
// REQUIRES: the compact revision and the watermark are durable. Otherwise a crash would bring back reads of
// records that are gone.
class Reclaimer {
 public:
  // The size of `index`, `versions` or `lease` when the scan began.
  struct FamilySize {
    Family family;
    std::uint64_t bytes = 0;
    std::uint64_t row_bytes = 0;
    std::uint64_t rows = 0;
    std::uint64_t tombstones = 0;
  };
  static absl::StatusOr<std::vector<FamilySize>> MeasureIndex(OrderedKv& kv);

  Reclaimer(OrderedKv& kv, const StoreOptions& options, Survivors survivors, std::vector<FamilySize> index,
            bool everything);

  // Reads one table that has dead records beside live ones of unknown size. Returns false if there is none.
  absl::StatusOr<bool> MeasureOneTable(Room room);
  // `tick` rises a few times a second. After an error, reopen the store.
  absl::StatusOr<compaction::Outcome> Step(Room room, std::uint64_t tick);

  // Whether a snapshot from before this object exists, which may read what is dead.
  [[nodiscard]] bool IsPinned() const;
  // Of the records, in the tables as they are now.
  [[nodiscard]] absl::StatusOr<std::uint64_t> DeadBytes() const;
  [[nodiscard]] bool takes_everything() const { return everything_; }

 private:
  struct Weighed : TableFile {
    std::uint64_t dead_bytes = 0;
    bool all_dead = false;
    bool may_have_dead = false;
    bool overlaps = false;  // With another table.
  };
  // How much dead space may stay.
  struct Goal {
    std::uint64_t room = 0;
    bool everything = false;
  };

  [[nodiscard]] absl::StatusOr<std::vector<Weighed>> Weigh() const;
  [[nodiscard]] Weighed Weigh(const TableFile& table) const;
  void ShareOut(std::uint64_t dead_bytes, std::span<Weighed> group) const;
  [[nodiscard]] const Weighed* ChooseEmptiest(std::span<const Weighed> tables, const Goal& goal) const;
  [[nodiscard]] bool IsWorthRewriting(const FamilySize& size, const Goal& goal) const;
  absl::StatusOr<compaction::Outcome> ChooseAndWork(const Goal& goal, bool pinned, bool may_write);
  absl::StatusOr<compaction::Outcome> Reclaim(const Weighed& table, bool may_write);

  OrderedKv& kv_;
  TableFiles& files_ = kv_.files();
  const StoreOptions& options_;
  const Survivors survivors_;
  std::vector<FamilySize> index_;  // The families that are not yet rewritten.
  const bool everything_;          // For a defragmentation.
  const std::uint64_t last_write_ = files_.last_write();
  // By first and last key, because each step weighs all tables.
  mutable std::map<std::pair<std::string, std::string>, LiveRecords::Totals> live_;
  bool waits_for_snapshot_ = false;
  std::set<std::string> rewritten_;  // The new tables, which have nothing dead.
  std::uint64_t retry_tick_ = 0;     // After a lack of space, no rewrite starts before this tick.
  std::optional<Descent> descent_;
};

}  // namespace cairn::kv
