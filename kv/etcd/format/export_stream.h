#pragma once

#include <absl/status/statusor.h>

#include <memory>

#include "kv/api/backend/backup_stream.h"
#include "kv/store/directory/store_directory.h"

namespace cairn::kv::etcd {

// Streams a store image as an etcd snapshot with a backup label. It writes nothing to disk. The stream reads
// the image twice, and is for one thread at a time.
absl::StatusOr<std::unique_ptr<BackupStream>> OpenExportStream(std::unique_ptr<StoreImage> image);

}  // namespace cairn::kv::etcd
