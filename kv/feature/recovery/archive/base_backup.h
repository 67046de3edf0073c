#pragma once

#include <absl/status/statusor.h>

#include <memory>

#include "kv/feature/recovery/archive/format.h"
#include "kv/feature/recovery/backup/backup_reader.h"
#include "kv/feature/recovery/backup/backup_source.h"
#include "kv/feature/recovery/objects/object_store.h"
#include "kv/model/progress.h"
#include "kv/model/stamp.h"
#include "kv/store/schema/schema.h"

// A base is an ordinary backup file, stored as an object. Calls with an ObjectStore block; any thread.
namespace cairn::kv::recovery::archive {

pb::Position PositionOf(const schema::StateRow& state, WallTime time);

// Uploads a backup and reads it back. `time` is not before its image, and `manifest` not after it.
absl::StatusOr<pb::Base> WriteBase(ObjectStore& objects, const pb::Manifest& manifest,
                                   std::unique_ptr<BackupSource> source, WallTime time,
                                   const Progress& progress);

// Reads only the header, and sets the base's size, revision and keys from it. Returns the cluster ID.
absl::StatusOr<std::uint64_t> ReadBaseHeader(ObjectStore& objects, std::uint64_t history, pb::Base& base);

// DataLoss names the missing or damaged object. `progress` must outlive the result.
absl::StatusOr<std::unique_ptr<BackupReader>> OpenBase(ObjectStore& objects, std::uint64_t history,
                                                       const pb::Base& base, const Progress& progress);
absl::Status VerifyBase(ObjectStore& objects, std::uint64_t history, const pb::Base& base,
                        const Progress& progress);

}  // namespace cairn::kv::recovery::archive
