#pragma once

#include <absl/status/status.h>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace cairn::jepsen {

// An encrypted archive in `directory`. Servers reach it through a symbolic link, which faults redirect.
class ArchiveDestination {
 public:
  enum class State : std::uint8_t {
    kWorking,
    kFailing,  // Every operation fails.
    kAbsent,   // It looks empty, and writes fail.
  };

  explicit ArchiveDestination(std::string directory) : directory_(std::move(directory)) {}

  absl::Status Create() const;
  // Atomic. One thread at a time.
  absl::Status Set(State state) const;
  // For cairnd and cairnctl.
  std::vector<std::string> flags() const;
  // The one of them that scheduled backups need too, since the archive's key encrypts them.
  [[nodiscard]] std::string key_flag() const { return "--archive-key-file=" + directory_ + "/key"; }

 private:
  std::string directory_;
};

}  // namespace cairn::jepsen
