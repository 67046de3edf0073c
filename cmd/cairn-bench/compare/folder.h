#pragma once

#include <absl/status/statusor.h>

#include <string>

namespace cairn::bench {

// A directory that is removed recursively on destruction.
class Folder {
 public:
  static absl::StatusOr<Folder> Make(const std::string& path);
  // Creates this process's subdirectory of `directory`, and removes those left by dead processes.
  static absl::StatusOr<Folder> MakeOwn(const std::string& directory);

  ~Folder();
  Folder(Folder&& other) noexcept;
  Folder& operator=(Folder&&) = delete;

  const std::string& path() const { return path_; }

 private:
  explicit Folder(std::string path);

  std::string path_;  // Empty after a move.
};

}  // namespace cairn::bench
