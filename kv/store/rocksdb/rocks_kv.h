#pragma once

#include <absl/status/statusor.h>

#include <memory>
#include <string>

#include "kv/store/options.h"
#include "kv/store/ordered_kv.h"

namespace cairn::kv {

// Opens an OrderedKv on RocksDB. The WAL is disabled, so a crash restores the last atomic flush; a large bulk
// write is durable immediately. The result is thread-safe and must outlive every object that it returns.
absl::StatusOr<std::unique_ptr<OrderedKv>> OpenRocksKv(const std::string& directory,
                                                       const StoreOptions& options);

// As above, but changes nothing in the directory.
absl::StatusOr<std::unique_ptr<OrderedKv>> OpenRocksKvReadOnly(const std::string& directory,
                                                               const StoreOptions& options);

// Verifies all checksums of a table file. DataLoss names the file and offset.
absl::Status CheckTableFile(const std::string& path);

}  // namespace cairn::kv
