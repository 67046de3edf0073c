#pragma once

#include <absl/status/statusor.h>

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "raft/core/entry.h"

namespace cairn::kv {

struct DirectoryCheck {
  std::size_t segments = 0;
  std::size_t tables = 0;
  std::vector<std::string> damage;          // One message per defect, with file and offset. Empty if intact.
  std::vector<std::string> notes;           // Observations that are not damage.
  std::optional<raft::EntryId> last_entry;  // Of an intact log.
};

// Verifies the checksums of a stopped member's files without changing them. An empty `log_directory` means
// the default. FailedPrecondition: the directory is in use; NotFound: it holds no member's data.
absl::StatusOr<DirectoryCheck> CheckDirectory(const std::string& directory, const std::string& log_directory);

}  // namespace cairn::kv
