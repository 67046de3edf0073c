#pragma once

#include <absl/status/statusor.h>

#include <cstddef>
#include <string>
#include <vector>

namespace cairn::node {

struct DirectoryCheck {
  std::size_t segments = 0;
  std::size_t tables = 0;
  std::vector<std::string> damage;  // A sentence each, with file and offset. Empty: all is whole.
  std::vector<std::string> notes;   // What is no damage, and good to know.
};

// Reads all that a member has on disk and compares the checksums; changes nothing. `log_directory` empty: it
// is in the data directory. FailedPrecondition: a process uses it; NotFound: it is no member's.
absl::StatusOr<DirectoryCheck> CheckDirectory(const std::string& directory, const std::string& log_directory);

}  // namespace cairn::node
