#pragma once

#include <absl/status/status.h>
#include <rocksdb/status.h>

#include <string_view>

namespace cairn::kv {

// REQUIRES: !status.ok().
absl::Status ToError(const rocksdb::Status& status, std::string_view doing);

// Converts a RocksDB status. `operation` is a phrase such as "reading a key". Returns DataLoss if and only if
// a file is corrupt or missing.
inline absl::Status ToStatus(const rocksdb::Status& status, std::string_view doing) {
  return status.ok() ? absl::OkStatus() : ToError(status, doing);
}

}  // namespace cairn::kv
