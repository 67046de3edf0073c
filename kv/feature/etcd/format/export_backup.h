#pragma once

#include <absl/status/statusor.h>

#include <string>

#include "kv/feature/etcd/format/backup_file.h"
#include "kv/model/progress.h"
#include "kv/model/revision.h"

namespace cairn::kv::etcd {

// Converts the backup into an etcd snapshot, and returns its revision. Works in
// a temporary directory beside `output`, which appears only when complete and durable. AlreadyExists if
// `output` exists. Blocks, and calls `progress` on the calling thread; its error ends the export.
absl::StatusOr<Revision> ExportBackup(BackupFile& backup, const std::string& output,
                                      const Progress& progress);

}  // namespace cairn::kv::etcd
