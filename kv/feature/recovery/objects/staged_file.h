#pragma once

#include <absl/status/status.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace cairn::kv::recovery {

// OK if the file is missing.
absl::Status RemoveFileIfPresent(const std::string& path);

// Writes a private file under a temporary name, for the caller to rename. It leaves free space and few dirty
// pages, because a member's data may share the disk. It holds no descriptor, whose close() could hang. Not
// thread-safe.
class StagedFile {
 public:
  // `keep_free_bytes` is raised to 512 MiB, or to half of a file system below 1 GiB. Unset, none is kept.
  StagedFile(std::string path, std::optional<std::uint64_t> keep_free_bytes)
      : path_(std::move(path)), keep_free_bytes_(keep_free_bytes) {}

  // The steps, in order. Create() also creates the directory, durably.
  absl::Status Create();
  absl::Status Expect(std::uint64_t bytes);
  absl::Status Append(std::string_view bytes);
  absl::Status Sync();

  [[nodiscard]] const std::string& path() const { return path_; }

 private:
  absl::Status CheckSpace(std::uint64_t needed) const;

  const std::string path_;
  const std::optional<std::uint64_t> keep_free_bytes_;
  std::uint64_t expected_ = 0;
  std::uint64_t written_ = 0;
  std::uint64_t synced_ = 0;
};

}  // namespace cairn::kv::recovery
