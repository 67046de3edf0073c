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

// Bytes for a while: a file without a name, gone with the object or the process. One thread at a time.
class ScratchFile {
 public:
  // `path`: what its name begins with for the moment in which it has one. Without it the bytes are in memory.
  // `reserve`: so many bytes stay free on its file system; Append() is refused with ResourceExhausted
  // instead.
  static absl::StatusOr<std::unique_ptr<ScratchFile>> Open(const std::string& path, std::uint64_t reserve);

  [[nodiscard]] std::uint64_t size() const { return size_; }
  [[nodiscard]] int descriptor() const { return descriptor_.get(); }
  absl::Status CheckRoomFor(std::size_t bytes) const;
  absl::Status Append(std::string_view bytes);
  // Fewer bytes only at the end.
  absl::Status ReadAt(std::uint64_t offset, std::size_t length, std::string& out) const;
  // What is before `end` will not be read any more. Gives its room back where the file system can.
  void Forget(std::uint64_t end);

 private:
  ScratchFile(int descriptor, std::string path, std::uint64_t reserve)
      : descriptor_(descriptor), path_(std::move(path)), reserve_(reserve) {}

  const UniqueFd descriptor_;
  const std::string path_;
  const std::uint64_t reserve_;
  std::uint64_t size_ = 0;
};

}  // namespace cairn::kv
