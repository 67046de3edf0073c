#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace cairn::raft {

// An open file. Not thread-safe. Unusable after an error of WriteAt() or Sync(): the content on disk is
// unknown, and a later fdatasync may report success for pages that the kernel dropped.
class File {
 public:
  virtual ~File() = default;

  // Writes all pieces one after the other, starting at `offset`. Not durable before Sync().
  virtual absl::Status WriteAt(std::uint64_t offset, std::span<const std::string_view> pieces) = 0;

  // Reads up to `length` bytes into `out` (replaced); fewer only at the end of the file.
  virtual absl::Status ReadAt(std::uint64_t offset, std::size_t length, std::string& out) const = 0;

  // fdatasync: the file's bytes, and as much metadata as reading them back needs.
  virtual absl::Status Sync() = 0;
  // Syncs both files, at the same time if possible.
  virtual absl::Status SyncWith(File& other) {
    absl::Status status = Sync();
    return status.ok() ? other.Sync() : status;
  }

  // Waits for the previous write-back, and starts one of everything written since. Makes nothing durable, but
  // leaves little for the next Sync().
  virtual absl::Status StartWriteBack() { return absl::OkStatus(); }

  // Extends the file to at least `size`, reserving the space if the file system can. The new part reads as
  // zeroes but is not written. Not durable before Sync().
  virtual absl::Status Allocate(std::uint64_t size) = 0;

  virtual absl::Status Truncate(std::uint64_t size) = 0;
  [[nodiscard]] virtual absl::StatusOr<std::uint64_t> Size() const = 0;
  [[nodiscard]] virtual const std::string& name() const = 0;
};

// Zeroes [begin, end). Not durable before Sync().
absl::Status WriteZeroes(File& file, std::uint64_t begin, std::uint64_t end);

struct OpenOptions {
  bool create = false;  // Create if missing; with exclusive, fail if present.
  bool exclusive = false;
  bool read_only = false;
};

// The log's file operations, implemented by a real and a simulated disk. Names are relative to the disk's
// directory and contain no slash.
class Disk {
 public:
  virtual ~Disk() = default;

  virtual absl::StatusOr<std::unique_ptr<File>> Open(std::string_view name, OpenOptions options) = 0;
  // Atomic; durable after SyncDirectory().
  virtual absl::Status Rename(std::string_view from, std::string_view to) = 0;
  virtual absl::Status Remove(std::string_view name) = 0;
  // Makes creations, renames and removals durable.
  virtual absl::Status SyncDirectory() = 0;
  // Sorted by name.
  [[nodiscard]] virtual absl::StatusOr<std::vector<std::string>> List() const = 0;
  [[nodiscard]] virtual absl::StatusOr<std::uint64_t> FreeBytes() const = 0;
};

}  // namespace cairn::raft
