#pragma once

#include <absl/status/statusor.h>

#include <cstddef>
#include <string>
#include <vector>

namespace cairn::kv {

struct StoreCheck {
  std::size_t tables = 0;
  std::vector<std::string> damage;  // One message per finding, with file and offset.
};

// Verifies all checksums of the current store in a DiskStoreDirectory that no process is using. Read-only. An
// error means that the check could not run.
absl::StatusOr<StoreCheck> CheckStore(const std::string& store_directory);

}  // namespace cairn::kv
