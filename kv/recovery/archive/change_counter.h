#pragma once

#include <absl/status/status.h>

#include <cstdint>

#include "kv/recovery/archive/format.h"

namespace cairn::kv::recovery::archive {

// Follows the changes after a position, and checks them against the positions that segments end with.
// DataLoss if a revision is missing or repeated, or the number of keys differs. Not thread-safe.
class ChangeCounter {
 public:
  explicit ChangeCounter(const pb::Position& start)
      : start_(start), complete_(start), revision_(start.revision()), keys_(start.keys()) {}

  // False if the state at the start already has the record.
  [[nodiscard]] bool IsNew(const pb::Record& record) const;
  absl::Status Add(const pb::Record& record);
  absl::Status Reach(const pb::Position& end);
  // The newest revision of which all changes were seen.
  [[nodiscard]] const pb::Position& complete() const { return complete_; }

 private:
  pb::Position start_;
  pb::Position complete_;
  std::int64_t revision_;
  std::int64_t time_ = 0;  // Of `revision_`.
  std::int64_t keys_;
};

}  // namespace cairn::kv::recovery::archive
