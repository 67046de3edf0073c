#pragma once

#include <absl/status/statusor.h>

#include <string>
#include <vector>

#include "kv/feature/recovery/archive/catalog.h"
#include "kv/feature/recovery/objects/object_store.h"
#include "kv/model/cluster_version.h"
#include "kv/model/progress.h"

namespace cairn::kv::recovery::archive {

// What can be restored from one history.
struct Coverage {
  struct Interval {
    pb::Position first;
    pb::Position last;
  };
  std::vector<Interval> intervals;     // Oldest first.
  std::vector<absl::Status> problems;  // Each names a missing or damaged object.
  // Of the newest state. These two are set only if the contents are read.
  ClusterVersion cluster_version = 0;  // 0: not recorded.
  std::string program;                 // The release that made the newest base.

  // Whether the manifest's newest state can be restored.
  [[nodiscard]] bool ReachesEndOf(const pb::Manifest& manifest) const;
};

// Takes the inventory's objects to be intact, and reads only those before a missing one.
absl::StatusOr<Coverage> ListedCoverage(ObjectStore& objects, const pb::Manifest& manifest,
                                        const Inventory& inventory);

enum class VerifyDepth : std::uint8_t { kListing, kContents };

// Fails only if the destination does, or `progress`. Blocks; any thread.
absl::StatusOr<Coverage> VerifyHistory(ObjectStore& objects, const pb::Manifest& manifest,
                                       const Progress& progress, VerifyDepth depth = VerifyDepth::kContents);

}  // namespace cairn::kv::recovery::archive
