#pragma once

#include <memory>

#include "kv/recovery/backup/backup_directory.h"
#include "kv/recovery/backup/backup_target.h"

namespace cairn::kv::recovery {

// The target of --backup-dir. `timeout` applies to each step in the directory. Each runs on its own thread.
std::unique_ptr<BackupTarget> MakeDirectoryTarget(const BackupDirectory::Options& options,
                                                  absl::Duration timeout = absl::Minutes(1));

}  // namespace cairn::kv::recovery
