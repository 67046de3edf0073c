#pragma once

#include <absl/status/statusor.h>
#include <fmt/format.h>

#include <cstdint>
#include <limits>

#include "kv/model/revision.h"
#include "kv/store/ordered_kv.h"
#include "kv/store/schema/schema.h"
#include "raft/base/status.h"

namespace cairn::kv {

// The default revision bump of a recovery. It exceeds the revisions that the lost cluster can have added
// since (100,000 a second for 115 days), yet allows thousands of recoveries before clients that use doubles
// lose precision. See docs/internals/backups.md.
inline constexpr std::int64_t kRevisionBump = 1'000'000'000'000;

// Applies the revision bump of a recovery. InvalidArgument unless half of the revision range stays free.
inline absl::StatusOr<Revision> RaiseRevision(Revision revision, std::int64_t by) {
  if (by < 0 || by > std::numeric_limits<std::int64_t>::max() / 2 - revision.value()) {
    return absl::InvalidArgumentError(
        fmt::format("revision {} cannot be raised by {}", revision.value(), by));
  }
  return Revision{revision.value() + by};
}

// Adds `state` to `batch`, with its revision raised, and returns that state. Unless `by` is 0, it marks all
// earlier revisions as compacted. REQUIRES: no request is partly written; the store is reopened before its
// next use.
inline absl::StatusOr<schema::StateRow> PutRaisedState(schema::StateRow state, std::int64_t by,
                                                       WriteBatch& batch) {
  CAIRN_ASSIGN_OR_RETURN(state.revision, RaiseRevision(state.revision, by));
  batch.Put(Family::kMeta, schema::kStateRow, schema::EncodeState(state));
  if (by > 0) batch.Put(Family::kMeta, schema::kCompactedRow, schema::EncodeRevision(state.revision));
  return state;
}

}  // namespace cairn::kv
