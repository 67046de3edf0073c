#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "kv/store/index/key_table.h"
#include "kv/store/options.h"
#include "kv/store/table_files.h"

namespace cairn::kv {

// The records below a bound that a read can still reach, with their sizes, in about five bytes each.
//
// The records are grouped in spans that begin where a table began when the count started, so that a question
// about a table reads few others. The answer is also exact for a table that the engine has cut differently
// since.
class LiveRecords {
 public:
  struct Totals {
    std::uint64_t records = 0;
    std::uint64_t unsized = 0;    // Records whose size is unknown.
    std::uint64_t row_bytes = 0;  // Of the others, as in TableFile.
  };

  // Each record from `bound` on counts as live.
  LiveRecords(Revision bound, std::span<const TableFile> tables);

  void Add(const VersionInfo& version);

  [[nodiscard]] const std::string& bound_key() const { return bound_key_; }
  [[nodiscard]] Totals In(const TableFile& table) const;
  // Drops the dead records in [first_key, last_key], and no other row. Independent of this object. Long
  // runs of them are not read, and their tombstones go too.
  [[nodiscard]] TableFiles::Filter FilterFor(std::string_view first_key, std::string_view last_key) const;

 private:
  struct Span {
    RevisionId first;
    std::string records = {};  // In no order. Varints: the ID relative to `first`, and the row bytes or 0.
  };

  [[nodiscard]] std::size_t SpanOf(RevisionId id) const;
  void ForEach(std::string_view first_key, std::string_view last_key,
               absl::FunctionRef<void(RevisionId id, std::uint64_t row_bytes)> visit) const;

  RevisionId bound_;
  std::string bound_key_;
  std::vector<Span> spans_;  // Ascending from zero. The last has no end.
};

// What is left of the store after a compaction.
struct Survivors {
  Revision compacted;
  LiveRecords records;
  // As TableFile::row_bytes.
  std::uint64_t live_index_bytes = 0;
  std::uint64_t dead_versions_bytes = 0;
};

// Rows of deleted keys in `index`, or their tombstones, with no live key between them.
struct DeadRun {
  CursorBounds rows = {};
  std::uint64_t count = 0;
};

// Walks `index` and `versions` side by side, and finds the version that each key had at the compact revision.
// Every other record below that revision is dead. The scan keeps nothing on disk, so it also finds what a
// crash or an earlier release has left behind.
//
// The scan deletes the dead rows that do not expire by themselves: plain rows of `versions`, and deletions in
// `index`. The deletion that hides a key goes after the key's older rows, or the key would reappear.
//
// The scan needs no snapshot. The write-behind runs only between steps, and cannot change which version a key
// had at the compact revision. REQUIRES: that revision is published, and the index is written up to it.
class IndexScan {
 public:
  // Adds to `found` the keys within `rows` of `index`. `kv` and `options` must outlive the scan.
  IndexScan(OrderedKv& kv, const StoreOptions& options, Survivors found, CursorBounds rows = {})
      : kv_(kv), options_(options), found_(std::move(found)), rows_(std::move(rows)), key_row_(rows_.lower) {}

  // Returns whether the scan has ended. No step may follow an error.
  absl::StatusOr<bool> Step();

  [[nodiscard]] Survivors TakeSurvivors() && { return std::move(found_); }
  [[nodiscard]] const CursorBounds& rows() const { return rows_; }
  [[nodiscard]] std::uint64_t dead_rows() const { return dead_rows_; }
  // Empty if it is shorter than kManyDeadRows.
  [[nodiscard]] const DeadRun& longest_run() const { return longest_run_; }

 private:
  // A key's version at the compact revision.
  struct Visible {
    VersionInfo version;
    Family family;
    std::string plain_row = {};  // The version's key in `versions`, unless that row is packed.
  };

  absl::Status VisitKey();
  absl::StatusOr<std::optional<Visible>> FindInVersions();
  absl::Status RemoveHiddenRows();
  absl::Status KeepOrRemove(const Visible& visible);
  void EndRun(std::optional<std::string_view> next_row);
  absl::Status Remove(Family family, std::string_view row);
  [[nodiscard]] bool AtVersionOfKey() const {
    return versions_->Valid() && versions_->key().starts_with(key_row_);
  }
  [[nodiscard]] bool StepIsFull() const;

  OrderedKv& kv_;
  const StoreOptions& options_;
  Survivors found_;
  CursorBounds rows_;
  std::unique_ptr<WriteBatch> batch_ = kv_.NewBatch();  // Empty between steps.
  std::unique_ptr<Cursor> index_;                       // Both are null between steps.
  std::unique_ptr<Cursor> versions_;
  std::string key_row_;     // The current key, as in `index`.
  std::string hidden_row_;  // Where the last step ended, if among the dead rows of that key.
  std::size_t step_work_ = 0;
  std::uint64_t dead_rows_ = 0;         // Without the tombstones that `index_` has yet to report.
  std::uint64_t run_from_ = 0;          // The count at the last live key, with those tombstones.
  std::string live_row_ = rows_.lower;  // That key.
  DeadRun longest_run_;
};

}  // namespace cairn::kv
