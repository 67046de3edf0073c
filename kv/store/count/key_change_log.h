#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/functional/function_ref.h>
#include <absl/synchronization/mutex.h>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string_view>

#include "kv/model/revision.h"

namespace cairn::kv {

// The most recent creations and deletions of keys, in memory. A position is the number of changes so far, so
// two states with the same position have the same keys.
//
// One thread appends; any thread reads. A replay does not block appends.
class KeyChangeLog {
 public:
  // Starts after `revision`. Drops the oldest changes beyond about `max_bytes`.
  KeyChangeLog(Revision revision, std::size_t max_bytes);

  // `delta`: 1 for a creation, -1 for a deletion. REQUIRES: `revision` is not published yet.
  void Append(Revision revision, std::string_view key, int delta);

  // The position after the changes up to `revision`; nullopt if the log does not reach back that far.
  [[nodiscard]] std::optional<std::int64_t> PositionAfter(Revision revision) const;
  [[nodiscard]] std::int64_t first_position() const;

  // Visits the changes between two positions, negated if `to` is the earlier one. Returns false, and visits
  // none, if some were dropped.
  [[nodiscard]] bool Replay(std::int64_t from, std::int64_t to,
                            absl::FunctionRef<void(std::string_view key, int delta)> visit) const;

 private:
  struct Block;

  void AddBlock(Revision revision, std::size_t key_bytes);

  const std::size_t max_bytes_;
  Block* tail_ = nullptr;  // Used only by the appending thread.
  mutable absl::Mutex mu_;
  std::deque<std::shared_ptr<Block>> blocks_ ABSL_GUARDED_BY(mu_);  // Shared with replays in progress.
  std::size_t bytes_ ABSL_GUARDED_BY(mu_) = 0;
  Revision complete_after_ ABSL_GUARDED_BY(mu_);  // Invariant: no change of a later revision is missing.
  std::int64_t first_position_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace cairn::kv
