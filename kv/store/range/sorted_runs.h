#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "kv/model/revision.h"
#include "kv/store/key_budget.h"
#include "kv/store/range/scratch_file.h"

namespace cairn::kv {

// The sort key of one key in a range.
struct SortKey {
  std::int64_t number = 0;
  std::string value = {};      // Replaces `number` when sorting by value.
  std::uint64_t position = 0;  // Rank in key order; breaks ties.
  RevisionId id = {};

  [[nodiscard]] std::size_t bytes() const { return sizeof(SortKey) + value.size(); }
};

enum class SortDirection : std::uint8_t { kAscending, kDescending };

// An external merge sort in bounded memory. Keys spill to a file in sorted runs, which are merged until few
// enough remain for one final merge. Not thread-safe.
class SortedRuns {
 public:
  struct Options {
    SortDirection direction = SortDirection::kAscending;
    std::uint64_t limit = 0;  // Only the first `limit` keys are needed; 0 means all.
    std::size_t bytes = 0;    // Memory limit, exceeded only if two keys need more.
    // Called at the first spill.
    std::function<absl::StatusOr<std::unique_ptr<ScratchFile>>()> open_file;
  };

  explicit SortedRuns(Options options);
  ~SortedRuns();
  SortedRuns(const SortedRuns&) = delete;
  SortedRuns& operator=(const SortedRuns&) = delete;

  absl::Status Add(SortKey key);

  // Call after the last Add(). Returns false if `budget` ran out; call it again to continue.
  absl::StatusOr<bool> Finish(KeyBudget& budget);

  // The next key in order, or null at the end. REQUIRES: Finish() has returned true.
  [[nodiscard]] const SortKey* front() const;
  absl::Status PopFront();

  // Memory in use.
  [[nodiscard]] std::size_t bytes() const;

 private:
  // The sort order. In a heap, the front sorts last.
  struct Before {
    SortDirection direction;
    bool operator()(const SortKey& a, const SortKey& b) const;
  };
  // A byte range of the file that holds sorted keys.
  struct Run {
    std::uint64_t begin = 0;
    std::uint64_t end = 0;
  };
  class RunReader;
  class Merge;

  absl::Status Spill();
  // Updates `bound_` after `keys_` was spilled. REQUIRES: there is a limit.
  void TightenBound();
  absl::Status Write(const SortKey& key);
  // Completes the run being written.
  absl::Status EndRun();
  absl::Status BeginMerge();
  // The merge fan-in that fits in memory.
  [[nodiscard]] std::size_t ReadableRuns() const;

  const Options options_;
  const Before before_;
  std::vector<SortKey> keys_;  // A heap; after Finish(), in reverse order.
  std::size_t keys_bytes_ = 0;
  std::size_t largest_ = 0;  // Bytes of the largest key.

  // At least `limit` keys sort at or before `bound_`, so later keys are discarded. The first half of each run
  // counts towards `next_bound_`.
  std::optional<SortKey> bound_;
  std::optional<SortKey> next_bound_;
  std::uint64_t within_next_bound_ = 0;

  std::unique_ptr<ScratchFile> file_;
  std::string unwritten_;  // Write buffer.
  std::vector<Run> runs_;
  std::size_t merged_ = 0;        // The number of leading runs that merges have consumed.
  std::uint64_t in_run_ = 0;      // Keys that merge_ has written.
  std::unique_ptr<Merge> merge_;  // An intermediate merge or, after Finish(), the final one.
};

}  // namespace cairn::kv
