#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "kv/store/compaction/live_records.h"
#include "kv/store/options.h"

namespace cairn::kv {

// What is left of the store after a compaction.
struct Survivors {
  Revision compacted;
  LiveRecords records;
  // As TableFile::row_bytes.
  std::uint64_t live_index_bytes = 0;
  std::uint64_t dead_versions_bytes = 0;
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
  // Fills `found`. All arguments must outlive the scan.
  IndexScan(OrderedKv& kv, const StoreOptions& options, Survivors& found)
      : kv_(kv), options_(options), found_(found) {}

  // Returns whether the scan has ended. No step may follow an error.
  absl::StatusOr<bool> Step();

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
  absl::Status KeepOrRemove(Visible& visible);
  absl::Status ReadSize(Visible& visible);
  absl::Status Remove(Family family, std::string_view row);
  [[nodiscard]] bool AtVersionOfKey() const {
    return versions_->Valid() && versions_->key().starts_with(key_row_);
  }
  [[nodiscard]] bool StepIsFull() const;

  OrderedKv& kv_;
  const StoreOptions& options_;
  Survivors& found_;
  const std::unique_ptr<WriteBatch> batch_ = kv_.NewBatch();  // Empty between steps.
  std::unique_ptr<Cursor> index_;                             // Both are null between steps.
  std::unique_ptr<Cursor> versions_;
  std::string key_row_;     // The current key, as in `index`.
  std::string hidden_row_;  // Where the last step ended, if among the dead rows of that key.
  std::size_t step_work_ = 0;
  std::size_t sizing_work_ = 0;
};

}  // namespace cairn::kv
