#pragma once

#include <absl/functional/function_ref.h>

#include <functional>
#include <vector>

#include "kv/feature/recovery/archive/catalog.h"
#include "kv/model/progress.h"
#include "kv/model/stamp.h"

namespace cairn::kv::recovery::archive {

// A state that an archive holds. It points into a manifest.
struct Target {
  const pb::Manifest* manifest = nullptr;
  const pb::Span* span = nullptr;
  Revision revision;
  WallTime time = kUnknownTime;  // As asked for: unknown for a revision, kMaxWallTime for the newest state.
  std::uint64_t index = 0;       // Rows that changed after the revision are included up to this log entry.
};

// The bases from which the target can be reached, the preferred one first. The preference does not change as
// the archive grows, so hosts that restore at different times agree. Not empty for a result of FindTarget().
std::vector<const pb::Base*> BasesFor(const Target& target);

// For a target that was given as a revision, the `index` of the state just before the next revision. If the
// archive ends or is damaged before that, of the last state that it has whole. Blocks; any thread.
absl::StatusOr<std::uint64_t> FindLastIndex(ObjectStore& objects, const Target& target, const pb::Base& base,
                                            const Progress& progress);

// Visits the records from `base` to the target, and checks that no revision is missing. DataLoss names the
// object and the last revision before it. Blocks; any thread.
//
// `visit_later` gets the records after the target, up to the end of the upload that covers its moment. Damage
// to those is no error.
absl::Status ForEachRecord(ObjectStore& objects, const Target& target, const pb::Base& base,
                           const Progress& progress, absl::FunctionRef<absl::Status(const pb::Record&)> visit,
                           const std::function<void(const pb::Record&)>& visit_later = nullptr);

Stamp StampOf(const pb::Record& record);

}  // namespace cairn::kv::recovery::archive
