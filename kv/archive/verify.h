#pragma once

#include <absl/status/statusor.h>

#include <vector>

#include "kv/archive/format.h"
#include "kv/migrate/progress.h"
#include "kv/objects/object_store.h"

namespace cairn::kv::archive {

// What can be restored from one history.
struct Coverage {
  struct Interval {
    pb::Position first;
    pb::Position last;
  };
  std::vector<Interval> intervals;     // Oldest first.
  std::vector<absl::Status> problems;  // Each names a missing or damaged object.
};

// Trusts the manifest.
Coverage ListedCoverage(const pb::Manifest& manifest);

// Reads every object. Fails only if the destination does, or `progress`.
absl::StatusOr<Coverage> VerifyHistory(ObjectStore& objects, const pb::Manifest& manifest,
                                       const Progress& progress);

}  // namespace cairn::kv::archive
