#include "kv/feature/recovery/objects/staged_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <vector>

#include "raft/base/files.h"
#include "raft/base/status.h"
#include "raft/base/unique_fd.h"

namespace cairn::kv::recovery {
namespace {

// Bounds the dirty pages that a sync of the Raft log on the same disk may wait for.
constexpr std::uint64_t kStagedSyncBytes = 4 << 20;
// Twice the default of --disk-low-bytes. It applies to every destination: device numbers do not tell reliably
// whether some member's data shares the space.
constexpr std::uint64_t kStagedKeepFreeBytes = 512 << 20;

absl::Status MakeDurableDirectory(const std::filesystem::path& directory) {
  std::vector<std::filesystem::path> changed;
  std::error_code error;
  for (auto each = absolute(directory, error); each.has_relative_path() && !exists(each, error);
       each = each.parent_path())
    changed.push_back(each.parent_path());
  CAIRN_RETURN_IF_ERROR(files::MakeDirectory(directory));
  for (const std::filesystem::path& each : changed) CAIRN_RETURN_IF_ERROR(files::Sync(each));
  return absl::OkStatus();
}

}  // namespace

absl::Status RemoveFileIfPresent(const std::string& path) {
  CAIRN_RETURN_IF_ERROR(files::Observe("remove", path));
  if (::unlink(path.c_str()) == 0 || errno == ENOENT) return absl::OkStatus();
  return absl::ErrnoToStatus(errno, "cannot remove " + path);
}

absl::Status StagedFile::Create() {
  expected_ = written_ = synced_ = 0;
  CAIRN_RETURN_IF_ERROR(MakeDurableDirectory(std::filesystem::path(path_).parent_path()));
  CAIRN_RETURN_IF_ERROR(RemoveFileIfPresent(path_));
  const UniqueFd fd(::open(path_.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (!fd.valid()) return absl::ErrnoToStatus(errno, "cannot create " + path_);
  return absl::OkStatus();
}

absl::Status StagedFile::Expect(std::uint64_t bytes) {
  expected_ = bytes;
  return CheckSpace(bytes);
}

absl::Status StagedFile::CheckSpace(std::uint64_t needed) const {
  if (!keep_free_bytes_) return absl::OkStatus();
  const std::string directory = std::filesystem::path(path_).parent_path();
  std::error_code error;
  const std::filesystem::space_info space = std::filesystem::space(directory, error);
  if (error) return absl::ErrnoToStatus(error.value(), "cannot measure " + directory);
  if (space.capacity == 0) return absl::OkStatus();  // Some FUSE file systems report no sizes.
  const std::uint64_t keep = std::max(*keep_free_bytes_, std::min(space.capacity / 2, kStagedKeepFreeBytes));
  if (space.available >= keep && space.available - keep >= needed) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      fmt::format("not enough space in {}: {} bytes are free, the backup needs {}, and {} must stay free",
                  directory, space.available, needed, keep));
}

absl::Status StagedFile::Append(std::string_view bytes) {
  // Other processes may be filling the disk.
  CAIRN_RETURN_IF_ERROR(CheckSpace(std::max(expected_, written_ + bytes.size()) - written_));
  CAIRN_RETURN_IF_ERROR(files::Append(path_, bytes));
  written_ += bytes.size();
  return written_ - synced_ < kStagedSyncBytes ? absl::OkStatus() : Sync();
}

absl::Status StagedFile::Sync() {
  CAIRN_RETURN_IF_ERROR(files::Sync(path_));
  synced_ = written_;
  const UniqueFd fd(::open(path_.c_str(), O_RDONLY | O_CLOEXEC));
  if (!fd.valid()) return absl::ErrnoToStatus(errno, "cannot open " + path_);
  // An append recreates a file that was removed, or whose mount went away.
  if (std::cmp_less(::lseek(fd.get(), 0, SEEK_END), written_))
    return absl::AbortedError(path_ + " was removed or truncated during the write");
  ::posix_fadvise(fd.get(), 0, 0, POSIX_FADV_DONTNEED);  // Verification should read the disk.
  return absl::OkStatus();
}

}  // namespace cairn::kv::recovery
