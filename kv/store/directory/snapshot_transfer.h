#pragma once

#include <absl/status/statusor.h>

#include <memory>
#include <string_view>

#include "kv/model/cluster_version.h"
#include "kv/store/directory/store_directory.h"
#include "kv/store/generation.h"
#include "kv/store/options.h"
#include "raft/replica/ports.h"

// Implements Raft's snapshot source and sink (raft/replica/ports.h) on the images of a StoreDirectory.
namespace cairn::kv {

// The metadata stored in an image.
struct ImageState {
  schema::StateRow state;
  Members members;
  Revision compacted = kNeverCompacted;
  ClusterVersion cluster_version = kFirstClusterVersion;
};
absl::StatusOr<ImageState> ReadImageState(StoreImage& image);

// The manifest of an image whose last applied entry is `applied`.
ImageManifest ManifestOf(const StoreImage& image, const raft::EntryId& applied);

// Takes an image that includes all published entries. Its log position is read from the image itself.
absl::StatusOr<std::unique_ptr<raft::SnapshotSource>> MakeSnapshotSource(
    StoreDirectory& store_directory, const std::shared_ptr<Generation>& generation);

// The sink keeps `held` alive.
absl::StatusOr<std::unique_ptr<raft::SnapshotSink>> MakeSnapshotSink(StoreDirectory& store_directory,
                                                                     const StoreOptions& options,
                                                                     const raft::SnapshotMeta& meta,
                                                                     std::string_view manifest,
                                                                     std::shared_ptr<const void> held);

// Whether this ImageManifest::position is at or before `applied`.
bool IsBehind(std::string_view position, raft::Index applied);

// Durably makes the sink's store current. After an error both stores are kept, and a restart may open either.
// REQUIRES: the sink came from MakeSnapshotSink() and Finish() succeeded.
absl::StatusOr<std::shared_ptr<Generation>> MakeCurrent(std::unique_ptr<raft::SnapshotSink> sink);

raft::SnapshotMeta SnapshotMetaOf(const schema::StateRow& state, const Members& members);

}  // namespace cairn::kv
