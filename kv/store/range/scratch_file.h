#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "raft/base/unique_fd.h"

namespace cairn::kv {

// An unlinked temporary file. Not thread-safe.
class ScratchFile {
 public:
  // `path` is the prefix of its transient name; if empty, the file is in memory. Append() fails with
  // ResourceExhausted rather than leave fewer than `reserve` bytes free on the file system.
  static absl::StatusOr<std::unique_ptr<ScratchFile>> Open(const std::string& path, std::uint64_t reserve);

  [[nodiscard]] std::uint64_t size() const { return size_; }
  [[nodiscard]] int descriptor() const { return descriptor_.get(); }
  absl::Status CheckFreeSpace(std::size_t bytes) const;
  absl::Status Append(std::string_view bytes);
  // Reads fewer bytes only at the end of the file.
  absl::Status ReadAt(std::uint64_t offset, std::size_t length, std::string& out) const;
  // Frees the disk space before `end`, if the file system can punch holes.
  void DiscardPrefix(std::uint64_t end);

 private:
  ScratchFile(int descriptor, std::string path, std::uint64_t reserve)
      : descriptor_(descriptor), path_(std::move(path)), reserve_(reserve) {}

  const UniqueFd descriptor_;
  const std::string path_;
  const std::uint64_t reserve_;
  std::uint64_t size_ = 0;
};

}  // namespace cairn::kv
