#include "raft/log/posix_disk.h"

#include <absl/strings/string_view.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <limits.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <future>
#include <system_error>
#include <utility>

#include "raft/base/assert.h"
#include "raft/base/files.h"
#include "raft/base/space_need.h"
#include "raft/base/status.h"

namespace cairn::raft {
namespace {

absl::Status SystemError(int error, std::string_view call, std::string_view path) {
  const std::string what = fmt::format("{} {}", call, path);
  return absl::ErrnoToStatus(error, absl::string_view(what.data(), what.size()));
}

// Retries `call` on EINTR.
template <typename Call>
auto Retrying(Call call) {
  auto result = call();
  while (result < 0 && errno == EINTR) result = call();
  return result;
}

// As Retrying(), for a call that takes about `bytes` at `path`.
template <typename Call>
auto TakingSpace(std::string_view path, std::uint64_t bytes, Call call) {
  return files::Persist(path, bytes, files::Need::kUrgent, call);
}

class PosixFile final : public File {
 public:
  PosixFile(std::string path, UniqueFd fd) : path_(std::move(path)), fd_(std::move(fd)) {}

  absl::Status WriteAt(std::uint64_t offset, std::span<const std::string_view> pieces) override;
  absl::Status ReadAt(std::uint64_t offset, std::size_t length, std::string& out) const override;
  absl::Status Sync() override;
  absl::Status SyncWith(File& other) override;
  absl::Status StartWriteBack() override;
  absl::Status Allocate(std::uint64_t size) override;
  absl::Status Truncate(std::uint64_t size) override;
  [[nodiscard]] absl::StatusOr<std::uint64_t> Size() const override;
  [[nodiscard]] const std::string& name() const override { return path_; }

 private:
  absl::Status WriteFully(std::uint64_t offset, std::span<iovec> vectors);

  std::string path_;
  UniqueFd fd_;
};

absl::Status PosixFile::WriteAt(std::uint64_t offset, std::span<const std::string_view> pieces) {
  std::array<iovec, 256> vectors;  // Fewer than IOV_MAX; a batch of small entries arrives as one piece.
  static_assert(std::tuple_size_v<decltype(vectors)> <= IOV_MAX);
  while (!pieces.empty()) {
    const std::size_t count = std::min(pieces.size(), vectors.size());
    std::uint64_t bytes = 0;
    for (std::size_t i = 0; i < count; ++i) {
      vectors[i] = {.iov_base = const_cast<char*>(pieces[i].data()), .iov_len = pieces[i].size()};
      bytes += pieces[i].size();
    }
    CAIRN_RETURN_IF_ERROR(WriteFully(offset, std::span(vectors).first(count)));
    offset += bytes;
    pieces = pieces.subspan(count);
  }
  return absl::OkStatus();
}

// Continues after a short write (a signal, a nearly full disk) until it completes or fails.
absl::Status PosixFile::WriteFully(std::uint64_t offset, std::span<iovec> vectors) {
  while (!vectors.empty()) {
    const ssize_t written = TakingSpace(path_, vectors.front().iov_len, [&] {
      return ::pwritev(fd_.get(), vectors.data(), static_cast<int>(vectors.size()),
                       static_cast<off_t>(offset));
    });
    if (written < 0) return SystemError(errno, "pwritev", path_);
    auto rest = static_cast<std::size_t>(written);
    offset += rest;
    while (!vectors.empty() && rest >= vectors.front().iov_len) {
      rest -= vectors.front().iov_len;
      vectors = vectors.subspan(1);
    }
    if (vectors.empty()) break;
    if (written == 0) return SystemError(EIO, "pwritev (nothing taken)", path_);
    vectors.front().iov_base = static_cast<char*>(vectors.front().iov_base) + rest;
    vectors.front().iov_len -= rest;
  }
  return absl::OkStatus();
}

absl::Status PosixFile::ReadAt(std::uint64_t offset, std::size_t length, std::string& out) const {
  CAIRN_ASSIGN_OR_RETURN(const std::uint64_t size, Size());
  const std::uint64_t available = offset < size ? size - offset : 0;
  out.resize(static_cast<std::size_t>(std::min<std::uint64_t>(length, available)));
  std::size_t done = 0;
  while (done < out.size()) {
    const ssize_t got = Retrying([&] {
      return ::pread(fd_.get(), out.data() + done, out.size() - done, static_cast<off_t>(offset + done));
    });
    if (got < 0) return SystemError(errno, "pread", path_);
    if (got == 0) break;  // Truncated concurrently; the caller sees a short read.
    done += static_cast<std::size_t>(got);
  }
  out.resize(done);
  return absl::OkStatus();
}

absl::Status PosixFile::Sync() {
  if (Retrying([&] { return ::fdatasync(fd_.get()); }) < 0) return SystemError(errno, "fdatasync", path_);
  return absl::OkStatus();
}

absl::Status PosixFile::SyncWith(File& other) {
  std::future<absl::Status> second = std::async([&other] { return other.Sync(); });
  absl::Status status = Sync();
  status.Update(second.get());
  return status;
}

absl::Status PosixFile::StartWriteBack() {
  constexpr unsigned kFlags = SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE;
  if (Retrying([&] { return ::sync_file_range(fd_.get(), 0, 0, kFlags); }) == 0) return absl::OkStatus();
  // Only if a sandbox lacks the call: the kernel reports a failed write-back once, so a sync would succeed.
  if (errno == ENOSYS || errno == EPERM || errno == EINVAL || errno == EOPNOTSUPP) return Sync();
  return SystemError(errno, "sync_file_range", path_);
}

absl::Status PosixFile::Allocate(std::uint64_t size) {
  const auto allocate = [&] {
    errno = ::posix_fallocate(fd_.get(), 0, static_cast<off_t>(size));
    return errno == 0 ? 0 : -1;
  };
  if (TakingSpace(path_, size, allocate) == 0) return absl::OkStatus();
  const int error = errno;
  if (error != EOPNOTSUPP && error != EINVAL) return SystemError(error, "posix_fallocate", path_);
  CAIRN_ASSIGN_OR_RETURN(const std::uint64_t now, Size());
  return now < size ? Truncate(size) : absl::OkStatus();
}

absl::Status PosixFile::Truncate(std::uint64_t size) {
  if (TakingSpace(path_, 0, [&] { return ::ftruncate(fd_.get(), static_cast<off_t>(size)); }) < 0) {
    return SystemError(errno, "ftruncate", path_);
  }
  return absl::OkStatus();
}

absl::StatusOr<std::uint64_t> PosixFile::Size() const {
  struct stat found = {};
  if (::fstat(fd_.get(), &found) < 0) return SystemError(errno, "fstat", path_);
  return static_cast<std::uint64_t>(found.st_size);
}

std::string WithoutSlash(std::string directory) {
  while (directory.size() > 1 && directory.back() == '/') directory.pop_back();
  return directory;
}

absl::Status SyncParentOf(const std::string& directory) {
  const std::filesystem::path path(directory);
  const std::string parent = path.has_parent_path() ? path.parent_path().string() : ".";
  const UniqueFd fd(::open(parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!fd.valid()) return SystemError(errno, "open", parent);
  return ::fsync(fd.get()) < 0 ? SystemError(errno, "fsync", parent) : absl::OkStatus();
}

}  // namespace

absl::Status MakeDirectories(const std::string& directory) {
  for (std::size_t end = 0; end < directory.size();) {
    end = std::min(directory.find('/', end + 1), directory.size());
    const std::string prefix = directory.substr(0, end);
    std::error_code ignored;  // mkdir reports the error.
    if (std::filesystem::is_directory(prefix, ignored)) continue;
    if (TakingSpace(prefix, 0, [&] { return ::mkdir(prefix.c_str(), 0700); }) < 0) {
      // Another process may have been faster, or it is a file.
      if (errno == EEXIST && std::filesystem::is_directory(prefix, ignored)) continue;
      return SystemError(errno, "mkdir", prefix);
    }
    CAIRN_RETURN_IF_ERROR(SyncParentOf(prefix));
  }
  // An unreadable parent means that another user created the directory.
  const absl::Status synced = SyncParentOf(WithoutSlash(directory));
  return absl::IsPermissionDenied(synced) ? absl::OkStatus() : synced;
}

absl::StatusOr<std::unique_ptr<PosixDisk>> PosixDisk::Open(std::string directory) {
  directory = WithoutSlash(std::move(directory));
  CAIRN_RETURN_IF_ERROR(MakeDirectories(directory));
  UniqueFd fd(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!fd.valid()) return SystemError(errno, "open", directory);
  return std::unique_ptr<PosixDisk>(new PosixDisk(std::move(directory), std::move(fd)));
}

std::string PosixDisk::PathOf(std::string_view name) const { return fmt::format("{}/{}", directory_, name); }

absl::StatusOr<std::unique_ptr<File>> PosixDisk::Open(std::string_view name, OpenOptions options) {
  CAIRN_ASSERT(!name.contains('/'), "name={}", name);
  const int flags = (options.read_only ? O_RDONLY : O_RDWR) | (options.create ? O_CREAT : 0) |
                    (options.exclusive ? O_EXCL : 0) | O_CLOEXEC;
  const std::string name_copy(name);
  UniqueFd fd(
      TakingSpace(PathOf(name), 0, [&] { return ::openat(fd_.get(), name_copy.c_str(), flags, 0600); }));
  if (!fd.valid()) return SystemError(errno, "open", PathOf(name));
  return std::make_unique<PosixFile>(PathOf(name), std::move(fd));
}

absl::Status PosixDisk::Rename(std::string_view from, std::string_view to) {
  const auto rename = [&] {
    return ::renameat(fd_.get(), std::string(from).c_str(), fd_.get(), std::string(to).c_str());
  };
  if (TakingSpace(PathOf(to), 0, rename) < 0) {
    return SystemError(errno, fmt::format("rename to {} of", to), PathOf(from));
  }
  return absl::OkStatus();
}

absl::Status PosixDisk::Remove(std::string_view name) {
  if (TakingSpace(PathOf(name), 0, [&] { return ::unlinkat(fd_.get(), std::string(name).c_str(), 0); }) < 0)
    return SystemError(errno, "unlink", PathOf(name));
  return absl::OkStatus();
}

absl::Status PosixDisk::SyncDirectory() {
  if (Retrying([&] { return ::fsync(fd_.get()); }) < 0) return SystemError(errno, "fsync", directory_);
  return absl::OkStatus();
}

absl::StatusOr<std::vector<std::string>> PosixDisk::List() const {
  std::vector<std::string> names;
  std::error_code error;
  std::filesystem::directory_iterator entry(directory_, error);
  while (!error && entry != std::filesystem::directory_iterator()) {
    names.push_back(entry->path().filename().string());
    entry.increment(error);
  }
  if (error) return SystemError(error.value(), "readdir", directory_);
  std::sort(names.begin(), names.end());
  return names;
}

absl::StatusOr<std::uint64_t> PosixDisk::FreeBytes() const {
  struct statvfs found = {};
  if (::fstatvfs(fd_.get(), &found) < 0) return SystemError(errno, "fstatvfs", directory_);
  return found.f_blocks == 0 ? files::kUnknownFreeBytes : std::uint64_t{found.f_bavail} * found.f_frsize;
}

}  // namespace cairn::raft
