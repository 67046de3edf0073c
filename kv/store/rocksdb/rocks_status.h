#pragma once

#include <absl/status/status.h>
#include <fmt/format.h>
#include <rocksdb/status.h>

#include <string>
#include <string_view>

#include "kv/model/errors.h"

namespace cairn::kv {

// `doing`: what failed, as in "reading a key".
inline absl::Status ToStatus(const rocksdb::Status& status, std::string_view doing) {
  if (status.ok()) return absl::OkStatus();
  if (status.IsIncomplete()) return errors::TooMuchForNow();  // Only reads that are kept from the disk.
  const std::string text = fmt::format("RocksDB, {}: {}", doing, status.ToString());
  if (status.IsCorruption()) return absl::DataLossError(text);
  if (status.IsNoSpace()) return absl::ResourceExhaustedError(text);
  return absl::InternalError(text);
}

}  // namespace cairn::kv
