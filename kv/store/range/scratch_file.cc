#include "kv/store/range/scratch_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/mman.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <tuple>

#include "raft/base/errno_text.h"
#include "raft/base/files.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

absl::Status ScratchFailed(std::string_view doing, const std::string& path) {
  const int error = errno;
  const std::string text = fmt::format("cannot {} a temporary file at {}: {}", doing, path, ErrnoText(error));
  return error == ENOSPC || error == EDQUOT ? absl::ResourceExhaustedError(text) : absl::InternalError(text);
}

int OpenUnnamed(std::string path) {
  path += "XXXXXX";
  const int descriptor = ::mkostemp(path.data(), O_CLOEXEC);
  if (descriptor >= 0) ::unlink(path.c_str());
  return descriptor;
}

}  // namespace

absl::StatusOr<std::unique_ptr<ScratchFile>> ScratchFile::Open(const std::string& path,
                                                               std::uint64_t reserve) {
  const int descriptor = path.empty() ? ::memfd_create("cairn-scratch", MFD_CLOEXEC) : OpenUnnamed(path);
  if (descriptor < 0) return ScratchFailed("make", path);
  return std::unique_ptr<ScratchFile>(new ScratchFile(descriptor, path, reserve));
}

absl::Status ScratchFile::CheckFreeSpace(std::size_t bytes) const {
  if (path_.empty()) return absl::OkStatus();
  struct statvfs disk{};
  if (::fstatvfs(descriptor(), &disk) != 0) return ScratchFailed("measure the free space for", path_);
  const std::uint64_t free = disk.f_bavail * disk.f_frsize;
  if (disk.f_blocks == 0 || free >= reserve_ + bytes) return absl::OkStatus();
  return absl::ResourceExhaustedError(fmt::format(
      "{} bytes are free for a temporary file at {}, and {} of them have to stay so", free, path_, reserve_));
}

absl::Status ScratchFile::Append(std::string_view bytes) {
  CAIRN_RETURN_IF_ERROR(CheckFreeSpace(bytes.size()));
  while (!bytes.empty()) {
    const ssize_t put = ::pwrite(descriptor(), bytes.data(), bytes.size(), static_cast<off_t>(size_));
    if (put < 0 && errno == EINTR) continue;
    if (put < 0) return ScratchFailed("write to", path_);
    size_ += static_cast<std::uint64_t>(put);
    bytes.remove_prefix(static_cast<std::size_t>(put));
  }
  return absl::OkStatus();
}

absl::Status ScratchFile::ReadAt(std::uint64_t offset, std::size_t length, std::string& out) const {
  return files::ReadAt(descriptor(), offset, length, out) ? absl::OkStatus() : ScratchFailed("read", path_);
}

void ScratchFile::DiscardPrefix(std::uint64_t end) {
  std::ignore =
      ::fallocate(descriptor(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0, static_cast<off_t>(end));
}

}  // namespace cairn::kv
