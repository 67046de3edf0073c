#pragma once

#include <absl/status/status.h>
#include <rocksdb/status.h>

#include <string_view>

namespace cairn::kv {

// REQUIRES: !status.ok().
absl::Status ToError(const rocksdb::Status& status, std::string_view operation);

// Converts a RocksDB status. `operation` is a phrase such as "reading a key". Returns DataLoss if and only if
// a file is corrupt or missing.
inline absl::Status ToStatus(const rocksdb::Status& status, std::string_view operation) {
  return status.ok() ? absl::OkStatus() : ToError(status, operation);
}

}  // namespace cairn::kv
