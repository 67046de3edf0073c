#pragma once

#include <absl/status/statusor.h>

#include <string>

#include "kv/feature/etcd/format/etcd_snapshot.h"
#include "kv/feature/recovery/backup/restored_directory.h"
#include "kv/store/options.h"

namespace cairn::kv::etcd {

// RestoreStore() for etcd's data. Equal sources and options give stores with equal state digests and
// checksums, whatever the page layout. Durable when OK is returned; otherwise `directory` must be discarded.
// REQUIRES: it holds no store. Blocks, and reports the source's progress on the calling thread.
absl::StatusOr<recovery::RestoredContents> ImportStore(Snapshot& source, const std::string& directory,
                                                       const recovery::RestoreOptions& options,
                                                       const StoreOptions& store_options = {});

}  // namespace cairn::kv::etcd
