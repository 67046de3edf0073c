#pragma once

#include <absl/status/statusor.h>

#include <cstddef>
#include <string>
#include <vector>

namespace cairn::kv {

struct StoreCheck {
  std::size_t tables = 0;
  std::vector<std::string> damage;  // A sentence each, with file and offset. Empty: all is whole.
};

// Reads the current store of a directory that no process uses (kv/store/directory/disk_home.h) from end to
// end and compares all checksums. Changes nothing. An error: it could not be looked at.
absl::StatusOr<StoreCheck> CheckStore(const std::string& home);

}  // namespace cairn::kv
