#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "kv/feature/etcd/format/bolt.h"
#include "kv/feature/etcd/format/etcd_snapshot.h"
#include "kv/feature/recovery/backup/restored_directory.h"
#include "kv/model/progress.h"

namespace cairn::kv::etcd {

// A backup in either format, or a data directory of etcd. It has one of the two readers. Not thread-safe.
struct BackupFile {
  // `path` may be "-" or a pipe. With a key the backup must be encrypted. etcd's format is not read in order,
  // so if it is encrypted or in a pipe, it is held in memory. Blocks.
  static absl::StatusOr<BackupFile> Open(const std::string& path,
                                         const std::optional<recovery::ObjectKey>& key,
                                         recovery::BackupDigest digest, const Progress& progress);

  // What a restore may lack; one line each.
  [[nodiscard]] std::vector<std::string> Warnings();
  // RestoreDirectory(), once. Blocks.
  absl::StatusOr<recovery::RestoredMember> Restore(const Settings& settings, std::int64_t revision_bump);

  std::unique_ptr<recovery::BackupReader> cairn = nullptr;
  std::unique_ptr<Snapshot> etcd = nullptr;
};

// etcd keeps the bucket of the prefix quotas but ignores it, and ImportStore() takes it only from a snapshot
// that a member served. For any other database, this returns a printable warning that names the quotas, or ""
// if there are none or they are unreadable.
std::string WarningOfDroppedQuotas(bolt::BucketReader& file);

}  // namespace cairn::kv::etcd
