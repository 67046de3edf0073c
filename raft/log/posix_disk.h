#pragma once

#include <absl/status/statusor.h>

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "raft/base/unique_fd.h"
#include "raft/log/disk.h"

namespace cairn::raft {

// A durable `mkdir -p`: losing a directory in a power failure would lose its files. Syncs the parent even if
// `directory` exists, since its creator may have been killed before doing so.
absl::Status MakeDirectories(const std::string& directory);

// A Disk in a real directory. Errors include the path and errno text, and have the errno's status code
// (ResourceExhausted for a full disk).
//
// Different files may be used concurrently.
class PosixDisk final : public Disk {
 public:
  // Makes the directory first, as MakeDirectories() does.
  static absl::StatusOr<std::unique_ptr<PosixDisk>> Open(std::string directory);

  absl::StatusOr<std::unique_ptr<File>> Open(std::string_view name, OpenOptions options) override;
  absl::Status Rename(std::string_view from, std::string_view to) override;
  absl::Status Remove(std::string_view name) override;
  absl::Status SyncDirectory() override;
  [[nodiscard]] absl::StatusOr<std::vector<std::string>> List() const override;
  [[nodiscard]] absl::StatusOr<std::uint64_t> FreeBytes() const override;

 private:
  PosixDisk(std::string directory, UniqueFd fd) : directory_(std::move(directory)), fd_(std::move(fd)) {}

  [[nodiscard]] std::string PathOf(std::string_view name) const;

  std::string directory_;
  UniqueFd fd_;  // Names are resolved against this descriptor, so renaming the directory is harmless.
};

}  // namespace cairn::raft
