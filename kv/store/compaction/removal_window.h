#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "kv/store/compaction/record_set.h"
#include "kv/store/options.h"
#include "kv/store/schema/schema.h"

namespace cairn::kv {

// Removes what one stretch of `revisions` has made dead: the version that a change replaced, and a deletion
// below the compact revision. Changes *at* that revision stay visible to watchers until the next compaction.
//
// A crash may come between any two writes, and the window is then scanned again, perhaps by an earlier
// release. So the order matters:
// - A row that hides older rows from a reader goes after them. Otherwise a deleted key would reappear.
// - Records go after all rows, because the scan finds a row only through its record.
// - The oldest records go first, because the scan finds a dead record only through its successor.
class RemovalWindow {
 public:
  // How the rows of `versions` are deleted.
  enum class Method : std::uint8_t {
    kEach,   // During the scan, and so in random key order.
    kSweep,  // In a pass over all rows, which is cheaper if a large share of them is dead.
  };

  // Begins at `compaction.next`. REQUIRES: the target is published, and the index is written up to it.
  RemovalWindow(OrderedKv& kv, const StoreOptions& options, const schema::Compaction& compaction,
                Method method);

  // Returns the work done, in the units of RemovalPace. REQUIRES: !finished().
  absl::StatusOr<std::int64_t> Step();
  // An estimate, without the pass over `versions`.
  [[nodiscard]] std::int64_t work_per_change() const;
  // A snapshot from before the window rules out the purge, and keeps deleted records on disk.
  [[nodiscard]] bool HasEarlierSnapshot() const { return purge_ != nullptr && purge_->HasEarlierSnapshot(); }

  [[nodiscard]] bool finished() const { return phase_ == Phase::kFinished; }
  // These describe a finished window.
  [[nodiscard]] RevisionId end() const { return end_; }
  [[nodiscard]] bool reached_target() const { return reached_target_; }
  [[nodiscard]] bool frees_much_space() const;

 private:
  enum class Phase : std::uint8_t { kScan, kPurge, kSweep, kOrderedRows, kRecords, kFinished };

  absl::Status RunPhase();
  void Enter(Phase phase);
  absl::Status Scan();
  absl::Status EndScan();
  absl::Status Purge();
  absl::Status Sweep();
  absl::Status DeleteOrderedRows();
  absl::Status DeleteRecords();
  absl::Status DeleteRun(RevisionId first);

  absl::Status Visit(RevisionId id, std::string_view value);
  absl::Status DeleteRowsOf(RevisionId id, const schema::Change& change);
  [[nodiscard]] bool RemovesPrevious(RevisionId id, const schema::Change& change) const;
  [[nodiscard]] bool RemovesItself(RevisionId id, const schema::Change& change) const;
  void MarkDead(RevisionId id);
  [[nodiscard]] std::unique_ptr<Cursor> RecordsFrom(RevisionId id) const;
  void CountRead(std::size_t bytes);
  void CountDeletion(std::size_t work);
  [[nodiscard]] bool StepIsFull() const;

  OrderedKv& kv_;
  const StoreOptions& options_;
  const schema::Compaction compaction_;
  const Method method_;
  const std::unique_ptr<WriteBatch> batch_ = kv_.NewBatch();    // Empty between steps.
  std::unique_ptr<TablePurge> purge_ = kv_.NewVersionsPurge();  // May be null.

  Phase phase_ = Phase::kScan;
  RevisionId end_ = compaction_.next;  // Above the scanned records.
  bool reached_target_ = false;
  RecordSet live_;     // Each scanned record is in this set or the next.
  RecordSet dead_;     // Also has records that precede the window.
  RecordSet ordered_;  // Changes that make a row dead which must outlast the sweep.
  std::size_t scanned_ = 0;
  std::size_t scanned_bytes_ = 0;
  std::size_t deletion_work_ = 0;
  std::size_t ranges_ = 0;  // Range deletions written.
  std::size_t runs_ = 0;
  bool large_share_ = false;  // The window covers much of the store.

  std::string next_row_;      // Of the sweep.
  RevisionId next_record_{};  // Of the phases after it.
  std::size_t step_items_ = 0;
  std::size_t step_bytes_ = 0;
  std::size_t step_work_ = 0;
};

}  // namespace cairn::kv
