#pragma once

#include <absl/status/statusor.h>

#include "kv/feature/recovery/archive/format.h"
#include "kv/feature/recovery/objects/object_store.h"

// Rebuilds lost manifests in memory, without writing to the destination. Calls block; any thread.
namespace cairn::kv::recovery::archive {

// Moves the end of an outdated manifest over the intact uploads that its run made afterwards.
absl::Status ExtendManifest(ObjectStore& objects, pb::Manifest& manifest);

// Makes a manifest in which each base is a span of its own, without a time. NotFound if there is no base.
absl::StatusOr<pb::Manifest> ManifestOfBases(ObjectStore& objects, std::uint64_t history);

// DataLoss if the manifest is from ManifestOfBases(), and the history has changes after its last base.
absl::Status CheckEndIsNewest(ObjectStore& objects, const pb::Manifest& manifest);

// DataLoss if the history began because its predecessor had vanished, until the retention has passed.
absl::Status CheckPredecessor(const pb::Manifest& manifest);
// The same, but OK once the predecessor is back at the destination.
absl::Status CheckPredecessor(ObjectStore& objects, const pb::Manifest& manifest);

}  // namespace cairn::kv::recovery::archive
