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

// What one key of a range is sorted by.
struct SortKey {
  std::int64_t number = 0;
  std::string value = {};   // Instead, if sorted by it.
  std::uint64_t place = 0;  // In the order of keys: stands for the key, and decides between equals.
  RevisionId id = {};

  [[nodiscard]] std::size_t bytes() const { return sizeof(SortKey) + value.size(); }
};

enum class SortDirection : std::uint8_t { kAscending, kDescending };

// Sorts any number of keys in a bounded memory. What does not fit is written to a file in sorted runs; those
// are merged, some at a time, until few enough are left to be read side by side. One thread at a time.
class SortedRuns {
 public:
  struct Options {
    SortDirection direction = SortDirection::kAscending;
    std::uint64_t limit = 0;  // Only so many of the first are wanted; 0: all.
    std::size_t bytes = 0;    // Of memory, unless the two largest keys take more.
    // Called when that is used up for the first time.
    std::function<absl::StatusOr<std::unique_ptr<ScratchFile>>()> open_file;
  };

  explicit SortedRuns(Options options);
  ~SortedRuns();
  SortedRuns(const SortedRuns&) = delete;
  SortedRuns& operator=(const SortedRuns&) = delete;

  absl::Status Add(SortKey key);

  // All have been added. False: `budget` did not suffice, so it has to be called again.
  absl::StatusOr<bool> Finish(KeyBudget& budget);

  // Once Finish() has returned true: the first that is left, null at the end.
  [[nodiscard]] const SortKey* front() const;
  absl::Status PopFront();

  // Of memory that it holds.
  [[nodiscard]] std::size_t bytes() const;

 private:
  // Orders; a heap by it has the last key in front.
  struct Before {
    SortDirection direction;
    bool operator()(const SortKey& a, const SortKey& b) const;
  };
  // Keys in order, one after the other in the file.
  struct Run {
    std::uint64_t begin = 0;
    std::uint64_t end = 0;
  };
  class RunReader;
  class Merge;

  absl::Status Spill();
  // After a run was written from keys_: with a limit, what comes behind enough others need not be kept.
  void LowerBound();
  absl::Status Write(const SortKey& key);
  // What has been written since the last run is one.
  absl::Status EndRun();
  absl::Status BeginMerge();
  // How many runs can be read side by side.
  [[nodiscard]] std::size_t ReadableRuns() const;

  const Options options_;
  const Before before_;
  std::vector<SortKey> keys_;   // A heap; when finished, with the first at the end.
  std::size_t keys_bytes_ = 0;  // Of keys_.
  std::size_t largest_ = 0;     // Bytes of the largest key.

  // With a limit: so many keys are not behind bound_ that what is behind it is not wanted. Half of each run
  // go towards the next one.
  std::optional<SortKey> bound_;
  std::optional<SortKey> next_bound_;
  std::uint64_t within_next_bound_ = 0;

  std::unique_ptr<ScratchFile> file_;
  std::string unwritten_;  // The end of the file.
  std::vector<Run> runs_;
  std::size_t merged_ = 0;        // Of them, from the first on, are part of a later one or of merge_.
  std::uint64_t in_run_ = 0;      // Keys that merge_ has written.
  std::unique_ptr<Merge> merge_;  // Of some runs into another one, or, when finished, of all into the answer.
};

}  // namespace cairn::kv
