#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <string>
#include <string_view>

// File operations with a fault injection hook. Errors include the path. Their usual need for space is
// Need::kOptional (space_need.h).
namespace cairn::files {

struct FileHead {
  std::string bytes = {};
  bool opened = false;
  int error = 0;  // The errno of a failed open or read; `bytes` is then incomplete.
};
// Reads up to `limit` bytes. Unlike ReadAll(), it also reads pipes and /proc files, which report no size.
FileHead ReadHead(const std::string& path, std::size_t limit);

absl::StatusOr<std::string> ReadAll(const std::string& path);  // NotFound if it is not there.
// Both return fewer bytes only at the end of the file.
absl::Status ReadAt(const std::string& path, std::uint64_t offset, std::size_t length, std::string& out);
bool ReadAt(int descriptor, std::uint64_t offset, std::size_t length,
            std::string& out);  // Sets errno on failure.
// Creates the file if it is missing.
absl::Status Append(const std::string& path, std::string_view bytes);
absl::Status Truncate(const std::string& path, std::uint64_t size);
// Makes a file's bytes, or a directory's names, durable.
absl::Status Sync(const std::string& path);
absl::Status Rename(const std::string& from, const std::string& to);
// Replaces the file atomically; durable when OK is returned.
absl::Status Replace(const std::string& directory, const std::string& name, std::string_view content);
absl::Status MakeDirectory(const std::string& path);  // OK if it is there. A new one is private.
// Takes all permissions from the group and from others, if the file exists and the file system allows it.
void MakePrivate(const std::string& path);
// Best effort.
void RemoveTree(const std::string& path);
absl::StatusOr<std::uint64_t> Size(const std::string& path);  // NotFound if it is not there.
// The free space available to unprivileged users on the file system of `path`. One that reports no size
// limits nothing, and gets kUnknownFreeBytes.
inline constexpr std::uint64_t kUnknownFreeBytes = std::uint64_t{1} << 50;
absl::StatusOr<std::uint64_t> FreeBytes(const std::string& path);

// Lets tests inject disk errors and crashes, and a process check its storage.
class Observer {
 public:
  virtual ~Observer() = default;
  // Called before every modifying operation; if it returns an error, the operation is skipped and returns
  // that.
  virtual absl::Status Before(std::string_view operation, const std::string& path) = 0;
  virtual void OnAnnounced(const std::string& /*path*/) {}
};
// Sets the process-wide observer, or null for none. Any thread may call the observer.
void SetObserver(Observer* observer);
// Reports an external operation, such as one of RocksDB, to the observer.
absl::Status Observe(std::string_view operation, const std::string& path);
// Tells the observer of a change at `path` that it cannot fail.
void Announce(const std::string& path);

}  // namespace cairn::files
