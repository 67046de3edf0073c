#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <tuple>

#include "kv/model/range.h"
#include "kv/model/revision.h"

namespace cairn::kv {

namespace v1 {
class QuietRangeList;
}

// The revisions in which watched ranges are known to have had no event. Thread-safe.
//
// A client resumes a watch after its last event. For a quiet range that revision is soon compacted, and the
// store can no longer tell whether the watch would miss anything. The member that served the watch can, so it
// records that here at each compaction. A missing record only cancels the watch, as etcd does; a wrong one
// would hide events. Hence a record holds for exactly one range and one set of filters.
class QuietRanges {
 public:
  // The list of all records fits a checksummed file in Base64.
  static constexpr std::size_t kMaxBytes = 700 << 10;

  struct Selection {
    const KeyRange& range;
    bool puts = true;
    bool deletions = true;
  };
  struct Versions {
    friend bool operator==(const Versions&, const Versions&) = default;

    std::uint64_t own = 0;  // Rises with Add().
    std::uint64_t all = 0;  // Also with Merge().
  };

  // Each ignores what exceeds kMaxBytes.
  void Add(const Selection& selection, Revision first, Revision last);
  void Merge(const v1::QuietRangeList& list);
  // Drops the records that end too early for a watch to continue after them.
  void DropBefore(Revision compacted);

  // The last revision up to which there was no event from `start` on.
  [[nodiscard]] std::optional<Revision> QuietThrough(const Selection& selection, Revision start) const;
  void AppendTo(v1::QuietRangeList& list) const;
  [[nodiscard]] Versions versions() const;

 private:
  using Key = std::tuple<std::string, std::string, bool, bool>;  // The first four fields of a listed range.
  struct Span {
    Revision first;
    Revision last;
  };

  static Key KeyOf(const Selection& selection);
  static std::size_t BytesOf(const Key& key);
  bool Record(Key key, Span span) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);  // True if that adds knowledge.

  mutable absl::Mutex mu_;
  std::map<Key, Span> spans_ ABSL_GUARDED_BY(mu_);
  std::size_t bytes_ ABSL_GUARDED_BY(mu_) = 0;
  Versions versions_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::kv
