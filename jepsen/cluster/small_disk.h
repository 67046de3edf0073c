#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <string>

namespace cairn::jepsen {

// Makes later mounts end with this process and its children, even after SIGKILL. Does nothing without the
// permission to mount. REQUIRES: no other thread runs yet.
void KeepMountsPrivate();

// A size-limited tmpfs that can be filled without affecting the host. Like a disk, it keeps its content when
// a process is killed.
class SmallDisk {
 public:
  // Creates `directory` and mounts on it. Returns PermissionDenied without root.
  static absl::StatusOr<std::unique_ptr<SmallDisk>> Mount(const std::string& directory,
                                                          std::uint64_t mebibytes);
  ~SmallDisk();  // Unmounts, discarding the content.
  SmallDisk(const SmallDisk&) = delete;
  SmallDisk& operator=(const SmallDisk&) = delete;

  // Reduces the free space to `bytes` until Free().
  absl::Status Fill(std::uint64_t bytes);
  void Free();

 private:
  explicit SmallDisk(std::string directory) : directory_(std::move(directory)) {}

  const std::string directory_;
};

}  // namespace cairn::jepsen
