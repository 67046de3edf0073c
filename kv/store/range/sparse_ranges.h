#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/model/range.h"
#include "kv/store/count/key_change_log.h"
#include "kv/store/index/key_table.h"
#include "kv/store/key_budget.h"

namespace cairn::kv {

// The live keys of recently read ranges whose keys are mostly deleted, such as a lock's or a queue's. The
// index keeps each deleted key until a compaction, so a walk of such a range gets slower with every use.
//
// A later read takes the remembered keys and those that the KeyChangeLog has created since, and looks each up
// at its own revision. So it finds what a walk would, on every member. Thread-safe.
class SparseRanges {
 public:
  using LiveKeys = std::vector<std::pair<std::string, VersionInfo>>;  // Ascending.

  // The live version of a key at the revision of the read.
  using Lookup = absl::FunctionRef<absl::StatusOr<std::optional<VersionInfo>>(std::string_view key)>;
  struct Read {
    const KeyRange& range;
    RevisionId at;
    Revision published;  // The applier reads a later revision, to which it may still add changes.
    Revision compacted;
  };

  // `log` must outlive it. A range with fewer than `min_deleted` deleted keys is quick to walk.
  SparseRanges(const KeyChangeLog& log, std::uint64_t min_deleted) : log_(log), min_deleted_(min_deleted) {}

  // Whether a range with these numbers of keys is worth remembering.
  [[nodiscard]] bool IsSparse(std::size_t live, std::uint64_t deleted) const;

  // `keys` are all that `read` finds, for which a walk has skipped `deleted` others.
  void Remember(const Read& read, const LiveKeys& keys, std::uint64_t deleted);
  // Nullopt if the range must be walked.
  absl::StatusOr<std::optional<LiveKeys>> Find(const Read& read, Lookup lookup, KeyBudget& budget);

 private:
  // The state of a read is the one at some position of the KeyChangeLog from `first` to `last`.
  struct Positions {
    std::int64_t first = 0;
    std::int64_t last = 0;
  };
  struct Entry {
    KeyRange range;
    Positions positions;
    std::vector<std::string> keys;
    std::uint64_t deleted = 0;
    Revision compacted;  // A later compaction may have made the range quick to walk.
    std::size_t bytes = 0;
  };
  using Entries = std::list<std::shared_ptr<const Entry>>;

  [[nodiscard]] std::optional<Positions> PositionsOf(const Read& read) const;
  Entries::iterator Locate(const KeyRange& range) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Erase(Entries::iterator entry) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const KeyChangeLog& log_;
  const std::uint64_t min_deleted_;
  absl::Mutex mu_;
  Entries entries_ ABSL_GUARDED_BY(mu_);  // The last one is evicted first.
  std::size_t bytes_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace cairn::kv
