#pragma once

#include <cstdlib>
#include <filesystem>
#include <string>

#include "raft/base/assert.h"

namespace cairn::bench {

// A temporary directory below the working directory, because /tmp may be in memory.
class ScratchDirectory {
 public:
  ScratchDirectory() { CAIRN_ASSERT(::mkdtemp(path_.data()) != nullptr, "no directory {}", path_); }
  ~ScratchDirectory() {
    std::error_code error;  // Best effort.
    std::filesystem::remove_all(path_, error);
  }
  ScratchDirectory(const ScratchDirectory&) = delete;
  ScratchDirectory& operator=(const ScratchDirectory&) = delete;

  [[nodiscard]] const std::string& path() const { return path_; }

 private:
  std::string path_ = "micro.XXXXXX";
};

}  // namespace cairn::bench
