#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <string>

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

}  // namespace cairn::kv::etcd
