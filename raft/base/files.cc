#include "raft/base/files.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <filesystem>
#include <system_error>

#include "raft/base/errno_text.h"
#include "raft/base/space_need.h"
#include "raft/base/status.h"
#include "raft/base/unique_fd.h"

namespace cairn::files {
namespace {

absl::Status Failed(std::string_view doing, const std::string& path) {
  const int error = errno;
  const std::string text = fmt::format("{} {}: {}", doing, path, ErrnoText(error));
  if (error == ENOENT) return absl::NotFoundError(text);
  if (LacksSpace(error)) return absl::ResourceExhaustedError(text);
  return absl::InternalError(text);
}

// The result of close() is ignored: durability comes from Sync().
UniqueFd OpenFile(const std::string& path, int flags) {
  return UniqueFd(
      Persist(path, 0, Need::kOptional, [&] { return ::open(path.c_str(), flags | O_CLOEXEC, 0600); }));
}

std::atomic<Observer*> global_observer = nullptr;

}  // namespace

void SetObserver(Observer* observer) { global_observer.store(observer); }

void Announce(const std::string& path) {
  if (Observer* const observer = global_observer.load()) observer->OnAnnounced(path);
}

absl::Status Observe(std::string_view operation, const std::string& path) {
  Observer* const observer = global_observer.load();
  return observer == nullptr ? absl::OkStatus() : observer->Before(operation, path);
}

bool ReadAt(int descriptor, std::uint64_t offset, std::size_t length, std::string& out) {
  out.resize(length);
  std::size_t done = 0;
  while (done < length) {
    const ssize_t got =
        ::pread(descriptor, out.data() + done, length - done, static_cast<off_t>(offset + done));
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return false;
    if (got == 0) break;
    done += static_cast<std::size_t>(got);
  }
  out.resize(done);
  return true;
}

absl::Status ReadAt(const std::string& path, std::uint64_t offset, std::size_t length, std::string& out) {
  out.clear();
  const UniqueFd file = OpenFile(path, O_RDONLY);
  if (!file.valid()) return Failed("cannot open", path);
  return ReadAt(file.get(), offset, length, out) ? absl::OkStatus() : Failed("cannot read", path);
}

FileHead ReadHead(const std::string& path, std::size_t limit) {
  const UniqueFd file = OpenFile(path, O_RDONLY);
  if (!file.valid()) return {.error = errno};
  FileHead head{.opened = true};
  std::array<char, 4096> buffer{};
  while (head.error == 0 && head.bytes.size() < limit) {
    const ssize_t got = ::read(file.get(), buffer.data(), std::min(buffer.size(), limit - head.bytes.size()));
    if (got == 0) break;
    if (got < 0 && errno != EINTR) head.error = errno;
    if (got > 0) head.bytes.append(buffer.data(), static_cast<std::size_t>(got));
  }
  return head;
}

absl::StatusOr<std::string> ReadAll(const std::string& path) {
  CAIRN_ASSIGN_OR_RETURN(const std::uint64_t size, Size(path));
  std::string out;
  CAIRN_RETURN_IF_ERROR(ReadAt(path, 0, size, out));
  return out;
}

absl::Status Append(const std::string& path, std::string_view bytes) {
  CAIRN_RETURN_IF_ERROR(Observe("append", path));
  const UniqueFd file = OpenFile(path, O_WRONLY | O_CREAT | O_APPEND);
  if (!file.valid()) return Failed("cannot open", path);
  while (!bytes.empty()) {
    const ssize_t put = Persist(path, bytes.size(), Need::kOptional,
                                [&] { return ::write(file.get(), bytes.data(), bytes.size()); });
    if (put < 0) return Failed("cannot write", path);
    bytes.remove_prefix(static_cast<std::size_t>(put));
  }
  return absl::OkStatus();
}

absl::Status Truncate(const std::string& path, std::uint64_t size) {
  CAIRN_RETURN_IF_ERROR(Observe("truncate", path));
  if (::truncate(path.c_str(), static_cast<off_t>(size)) != 0) return Failed("cannot truncate", path);
  return absl::OkStatus();
}

absl::Status Sync(const std::string& path) {
  CAIRN_RETURN_IF_ERROR(Observe("sync", path));
  const UniqueFd file = OpenFile(path, O_RDONLY);
  if (!file.valid()) return Failed("cannot open", path);
  if (::fsync(file.get()) != 0) return Failed("cannot sync", path);
  return absl::OkStatus();
}

absl::Status Rename(const std::string& from, const std::string& to) {
  CAIRN_RETURN_IF_ERROR(Observe("rename", to));
  if (Persist(to, 0, Need::kOptional, [&] { return ::rename(from.c_str(), to.c_str()); }) != 0)
    return Failed("cannot rename to", to);
  return absl::OkStatus();
}

absl::Status Replace(const std::string& directory, const std::string& name, std::string_view content) {
  const std::string fresh = directory + "/" + name + ".new";
  RemoveTree(fresh);
  CAIRN_RETURN_IF_ERROR(Append(fresh, content));
  CAIRN_RETURN_IF_ERROR(Sync(fresh));
  CAIRN_RETURN_IF_ERROR(Rename(fresh, directory + "/" + name));
  return Sync(directory);
}

absl::Status MakeDirectory(const std::string& path) {
  CAIRN_RETURN_IF_ERROR(Observe("make", path));
  std::error_code error;
  Attempts attempts(path, 0, Need::kOptional);
  do {
    if (std::filesystem::create_directories(path, error)) MakePrivate(path);
  } while (error && attempts.Again(error.value()));
  if (!error) return absl::OkStatus();
  return {LacksSpace(error.value()) ? absl::StatusCode::kResourceExhausted : absl::StatusCode::kInternal,
          fmt::format("cannot make {}: {}", path, error.message())};
}

void MakePrivate(const std::string& path) {
  if (struct stat info{}; ::stat(path.c_str(), &info) == 0 && (info.st_mode & (S_IRWXG | S_IRWXO)) != 0)
    ::chmod(path.c_str(), info.st_mode & (S_IRWXU | S_ISGID));
}

void RemoveTree(const std::string& path) {
  if (!Observe("remove", path).ok()) return;
  std::error_code ignored;  // Leftovers are removed at the next open.
  std::filesystem::remove_all(path, ignored);
}

absl::StatusOr<std::uint64_t> Size(const std::string& path) {
  struct stat info{};
  if (::stat(path.c_str(), &info) != 0) return Failed("cannot stat", path);
  return static_cast<std::uint64_t>(info.st_size);
}

absl::StatusOr<std::uint64_t> FreeBytes(const std::string& path) {
  std::error_code error;
  const std::filesystem::space_info space = std::filesystem::space(path, error);
  if (error) return absl::InternalError(fmt::format("cannot measure {}: {}", path, error.message()));
  return space.capacity == 0 ? kUnknownFreeBytes : space.available;
}

}  // namespace cairn::files
