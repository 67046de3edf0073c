#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <string>

#include "kv/etcd/format/bolt.h"
#include "kv/model/progress.h"
#include "kv/recovery/backup/restored_directory.h"

namespace cairn::kv::etcd {

// Whether etcd wrote `path`. A snapshot that etcdctl saved from cairn has etcd's format, but is a backup.
// Reads only the start of the file.
[[nodiscard]] bool WasWrittenByEtcd(const std::string& path);

// RestoreDirectory() from a backup, or from a snapshot or data directory of etcd. Blocks.
absl::StatusOr<recovery::RestoredMember> RestoreFile(const Settings& settings, const std::string& path,
                                                     recovery::BackupDigest digest,
                                                     std::int64_t revision_bump, const Progress& progress);

// etcd keeps the bucket of the prefix quotas but ignores it, and ImportStore() takes it only from a snapshot
// that a member served. These return a printable warning that names the quotas, or "" if there are none or
// they are unreadable.

// For a database that etcd has run on.
std::string WarningOfDroppedQuotas(bolt::BucketReader& file);
// For any backup, snapshot or data directory of etcd. Reads only a few pages.
std::string WarningOfDroppedQuotas(const std::string& path);

}  // namespace cairn::kv::etcd
