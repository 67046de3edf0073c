#pragma once

#include <absl/status/statusor.h>

#include <string>

namespace cairn::bench {

// A directory that is removed recursively on destruction.
class ScopedDirectory {
 public:
  static absl::StatusOr<ScopedDirectory> Make(const std::string& path);
  // Creates this process's subdirectory of `directory`, and removes those left by dead processes.
  static absl::StatusOr<ScopedDirectory> MakeForProcess(const std::string& directory);

  ~ScopedDirectory();
  ScopedDirectory(ScopedDirectory&& other) noexcept;
  ScopedDirectory& operator=(ScopedDirectory&&) = delete;

  const std::string& path() const { return path_; }

 private:
  explicit ScopedDirectory(std::string path);

  std::string path_;  // Empty after a move.
};

}  // namespace cairn::bench
