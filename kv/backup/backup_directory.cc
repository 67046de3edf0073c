#include "kv/backup/backup_directory.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>

#include "raft/base/files.h"
#include "raft/base/status.h"
#include "raft/base/unique_fd.h"

namespace cairn::kv {
namespace {

// Bounds the dirty pages that a sync of the Raft log on the same disk may wait for.
constexpr std::uint64_t kBackupSyncBytes = 4 << 20;
// Twice the default of --disk-low-bytes. It applies to every destination: device numbers do not tell reliably
// whether some member's data shares the space.
constexpr std::uint64_t kBackupKeepFreeBytes = 512 << 20;

absl::Status RemoveBackupFile(const std::string& path) {
  CAIRN_RETURN_IF_ERROR(files::Observe("remove", path));
  if (::unlink(path.c_str()) == 0 || errno == ENOENT) return absl::OkStatus();
  return absl::ErrnoToStatus(errno, "cannot remove " + path);
}

// Verification should read the disk, not the page cache.
absl::Status SyncAndEvict(const std::string& path) {
  CAIRN_RETURN_IF_ERROR(files::Sync(path));
  const UniqueFd fd(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!fd.valid()) return absl::ErrnoToStatus(errno, "cannot open " + path);
  ::posix_fadvise(fd.get(), 0, 0, POSIX_FADV_DONTNEED);
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::vector<BackupName>> BackupDirectory::List() const {
  std::vector<BackupName> names;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(options_.path, error), end; !error && entry != end;
       entry.increment(error)) {
    const auto name = BackupName::Parse(options_.prefix, entry->path().filename().string());
    std::error_code gone;
    if (name && std::filesystem::is_regular_file(entry->symlink_status(gone))) names.push_back(*name);
  }
  if (error) return absl::ErrnoToStatus(error.value(), "cannot list " + options_.path);
  std::ranges::sort(names, {}, &BackupName::sequence);
  return names;
}

absl::Status BackupDirectory::Create() {
  CAIRN_RETURN_IF_ERROR(files::MakeDirectory(options_.path));
  CAIRN_RETURN_IF_ERROR(Discard());
  const std::string path = PartialPath();
  const UniqueFd fd(::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (!fd.valid()) return absl::ErrnoToStatus(errno, "cannot create " + path);
  return absl::OkStatus();
}

absl::Status BackupDirectory::Expect(std::uint64_t bytes) {
  remaining_ = bytes;
  return CheckSpace();
}

absl::Status BackupDirectory::CheckSpace() const {
  std::error_code error;
  const std::filesystem::space_info space = std::filesystem::space(options_.path, error);
  if (error) return absl::ErrnoToStatus(error.value(), "cannot measure " + options_.path);
  if (space.capacity == 0) return absl::OkStatus();  // Some FUSE file systems report no sizes.
  const std::uint64_t keep =
      std::max(options_.keep_free_bytes, std::min(space.capacity / 2, kBackupKeepFreeBytes));
  if (space.available >= keep && space.available - keep >= remaining_) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      fmt::format("not enough space in {}: {} bytes are free, the backup needs {}, and {} must stay free",
                  options_.path, space.available, remaining_, keep));
}

absl::Status BackupDirectory::Append(std::string_view bytes) {
  CAIRN_RETURN_IF_ERROR(CheckSpace());  // Other processes may be filling the disk.
  CAIRN_RETURN_IF_ERROR(files::Append(PartialPath(), bytes));
  remaining_ -= bytes.size();
  unsynced_ += bytes.size();
  if (remaining_ > 0 && unsynced_ < kBackupSyncBytes) return absl::OkStatus();
  unsynced_ = 0;
  return SyncAndEvict(PartialPath());
}

absl::StatusOr<bool> BackupDirectory::VerifyNext() {
  if (reader_ == nullptr) {
    CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<BackupBytesInput> input, OpenBackupFile(PartialPath()));
    CAIRN_ASSIGN_OR_RETURN(reader_, BackupReader::Open(std::move(input), BackupDigest::kRequired));
  }
  std::string bytes;
  CAIRN_ASSIGN_OR_RETURN(const std::optional<BackupBlock> block, reader_->Next(bytes));
  return !block.has_value();
}

absl::StatusOr<BackupDirectory::Published> BackupDirectory::Publish(absl::Time taken) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<BackupName> names, List());
  std::string path = PathOf({.sequence = names.empty() ? 1 : names.back().sequence + 1, .time = taken});
  CAIRN_RETURN_IF_ERROR(files::Rename(PartialPath(), path));
  absl::Status synced = files::Sync(options_.path);
  if (synced.ok()) return Published{.path = std::move(path), .pruned = Prune()};
  // A power loss may take this name away, so it must not displace a durable backup. It is the newest data
  // though, and replaces the previous such file.
  if (files::Rename(path, UnsyncedPath()).ok())
    return Annotate(synced, fmt::format("the backup is in {}, but may not be durable", UnsyncedPath()));
  RemoveBackupFile(path).IgnoreError();  // The first error is the cause.
  return synced;
}

absl::Status BackupDirectory::Prune() {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<BackupName> names, List());
  absl::Status status = RemoveBackupFile(UnsyncedPath());
  for (std::size_t i = 0; i + options_.retention < names.size(); ++i)
    status.Update(RemoveBackupFile(PathOf(names[i])));
  return status;
}

absl::Status BackupDirectory::Discard() {
  reader_.reset();
  unsynced_ = 0;
  return RemoveBackupFile(PartialPath());
}

}  // namespace cairn::kv
