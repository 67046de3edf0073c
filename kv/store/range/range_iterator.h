#pragma once

#include <absl/status/status.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "kv/model/range.h"
#include "kv/store/index/key_table.h"
#include "kv/store/key_budget.h"
#include "kv/store/view.h"

namespace cairn::kv {

// Iterates in key order over the keys of a range that are live at `at`, merging the key tables with the
// on-disk index. The budget and the view's generation and snapshot must outlive it. The view itself need not,
// because the writer replaces it during a request. Check status() once Valid() is false: errors::WouldBlock()
// means that the budget is exhausted.
class RangeIterator {
 public:
  RangeIterator(const View& view, KeyRange range, RevisionId at, KeyBudget& budget);
  // Reads only the on-disk index, and does not fill the block cache. `snapshot` may be null.
  RangeIterator(OrderedKv& kv, const KvSnapshot* snapshot, KeyRange range, RevisionId at, KeyBudget& budget);
  ~RangeIterator();
  RangeIterator(const RangeIterator&) = delete;
  RangeIterator& operator=(const RangeIterator&) = delete;

  [[nodiscard]] bool Valid() const { return valid_; }
  [[nodiscard]] std::string_view key() const { return key_; }  // Valid until the next move.
  [[nodiscard]] const VersionInfo& info() const { return info_; }
  [[nodiscard]] const absl::Status& status() const { return status_; }
  // The newest of the deletions that it has skipped; 0 if there was none.
  [[nodiscard]] Revision last_deletion() const { return last_deletion_; }
  // The number of skipped keys that were deleted at or after the compact revision.
  [[nodiscard]] std::uint64_t deleted_keys() const { return deleted_keys_; }
  void Next() { FindLive(); }
  // Continues after the budget was refilled. REQUIRES: status() is errors::WouldBlock().
  void Resume();

 private:
  // A key table or the on-disk index, positioned at a key's newest version at or below `at`.
  class Source;
  class TableSource;
  class FamilySource;

  void FindLive();

  KeyRange range_;
  std::shared_ptr<const KeyIndex::Tables> tables_;  // Keeps the sources' tables alive.
  std::vector<std::unique_ptr<Source>> sources_;    // Newest first, so the first wins a tie.
  std::string key_;
  VersionInfo info_;
  Revision last_deletion_{0};
  Revision compacted_ = kNeverCompacted;
  std::uint64_t deleted_keys_ = 0;
  bool valid_ = false;
  absl::Status status_;
};

}  // namespace cairn::kv
