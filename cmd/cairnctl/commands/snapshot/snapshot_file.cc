#include "cmd/cairnctl/commands/snapshot/snapshot_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <filesystem>
#include <functional>
#include <system_error>

#include "cmd/cairnctl/output/go_text.h"
#include "kv/model/text.h"
#include "raft/base/errno_text.h"
#include "raft/base/files.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr std::size_t kWriteBytes = 1 << 20;
constexpr std::uint64_t kPageBytes = 512;
// One large sync at the end would stall the log writes of a member on the same disk.
constexpr std::uint64_t kSyncBytes = 16 << 20;

std::string DirectoryOf(const std::string& path) {
  const std::string parent = std::filesystem::path(path).parent_path().string();
  return parent.empty() ? "." : parent;
}

absl::Status SnapshotWriteError(const std::string& path) {
  return absl::UnavailableError(fmt::format("cannot write {}: {}", path, ErrnoText(errno)));
}

bool NamesOpenFile(const std::string& path, int descriptor) {
  struct stat named = {};
  struct stat opened = {};
  return stat(path.c_str(), &named) == 0 && fstat(descriptor, &opened) == 0 &&
         named.st_dev == opened.st_dev && named.st_ino == opened.st_ino;
}

// Whether `path` leads to a link in /proc, as /dev/stderr does. A rename would replace the link.
bool LinksToDescriptor(std::filesystem::path path) {
  constexpr int kLinksMax = 40;
  std::error_code error;
  for (int links = 0; links < kLinksMax && std::filesystem::is_symlink(path, error); ++links) {
    const std::filesystem::path directory = std::filesystem::canonical(DirectoryOf(path), error);
    if (directory.string().starts_with("/proc/")) return true;
    path = directory / std::filesystem::read_symlink(path, error);
  }
  return false;
}

absl::StatusOr<UniqueFd> OpenOutputStream(const std::string& path) {
  // Standard output may be a socket, or another user's pipe, which cannot be opened by name.
  UniqueFd stream(path == "-" || NamesOpenFile(path, STDOUT_FILENO)
                      ? fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0)
                      : open(path.c_str(), O_WRONLY | O_TRUNC | O_NOCTTY | O_CLOEXEC));
  if (!stream.valid()) return SnapshotWriteError(path);
  if (isatty(stream.get()) != 0)
    return BadArguments("a backup cannot go to a terminal; name a file, or use a pipe");
  return stream;
}

// The file stays locked while it is open. Otherwise a job that overlaps its next run would rename that run's
// unfinished file.
absl::StatusOr<UniqueFd> CreatePartFile(const std::string& part) {
  const auto is_taken = [](const UniqueFd& file) {
    return flock(file.get(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK;
  };
  const UniqueFd earlier(open(part.c_str(), O_WRONLY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC));
  if (!earlier.valid() || !is_taken(earlier)) {
    files::RemoveTree(part);  // Left by a killed run.
    UniqueFd file(open(part.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
    if (!file.valid()) return SnapshotWriteError(part);
    if (!is_taken(file) && NamesOpenFile(part, file.get())) return file;
  }
  return absl::AbortedError(fmt::format("another `snapshot save` is writing {}", part));
}

}  // namespace

absl::StatusOr<std::unique_ptr<SnapshotFileWriter>> SnapshotFileWriter::Create(
    const std::string& path, const std::optional<kv::recovery::ObjectKey>& key) {
  std::error_code error;
  const bool is_stream = path == "-" || std::filesystem::is_other(path, error) || LinksToDescriptor(path);
  const std::string part = is_stream ? "" : path + ".part";
  CAIRN_ASSIGN_OR_RETURN(UniqueFd file, is_stream ? OpenOutputStream(path) : CreatePartFile(part));
  std::unique_ptr<SnapshotFileWriter> writer(new SnapshotFileWriter(path, part, std::move(file)));
  auto plain = std::make_unique<kv::recovery::ForwardingWriter>(
      std::bind_front(&SnapshotFileWriter::WriteToFile, writer.get()));
  CAIRN_ASSIGN_OR_RETURN(writer->sink_,
                         kv::recovery::Encrypting(std::move(plain), kv::recovery::kBackupObjectName, key));
  return writer;
}

SnapshotFileWriter::~SnapshotFileWriter() {
  if (NamesOpenFile(part_, file_.get())) files::RemoveTree(part_);
}

absl::Status SnapshotFileWriter::Append(std::string_view bytes) {
  buffer_.append(bytes);
  return buffer_.size() < kWriteBytes + kv::recovery::Sha256::kBytes ? absl::OkStatus()
                                                                     : Write(kv::recovery::Sha256::kBytes);
}

absl::Status SnapshotFileWriter::WriteToFile(std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t count = write(file_.get(), bytes.data(), bytes.size());
    if (count < 0 && errno != EINTR) return SnapshotWriteError(path_);
    if (count > 0) bytes.remove_prefix(static_cast<std::size_t>(count));
  }
  return absl::OkStatus();
}

absl::Status SnapshotFileWriter::Write(std::size_t keep) {
  const std::string_view bytes = std::string_view(buffer_).substr(0, buffer_.size() - keep);
  CAIRN_RETURN_IF_ERROR(sink_->Append(bytes));
  if (keep > 0) digest_.Add(bytes);
  written_ += bytes.size();
  buffer_.erase(0, bytes.size());
  if (written_ - synced_ < kSyncBytes) return absl::OkStatus();
  synced_ = written_;
  return Sync();
}

absl::Status SnapshotFileWriter::Sync() {
  if (fsync(file_.get()) == 0 || (is_stream() && errno == EINVAL)) return absl::OkStatus();
  return SnapshotWriteError(path_);
}

absl::Status SnapshotFileWriter::Finish() {
  if (buffer_.size() >= kv::recovery::Sha256::kBytes)
    CAIRN_RETURN_IF_ERROR(Write(kv::recovery::Sha256::kBytes));
  if (buffer_.size() != kv::recovery::Sha256::kBytes || written_ % kPageBytes != 0) {
    return absl::DataLossError(fmt::format(
        "the snapshot ended after {} bytes, which are not whole blocks and a checksum: take it once more",
        written_ + buffer_.size()));
  }
  if (digest_.Finish() != buffer_) {
    return absl::DataLossError(
        fmt::format("the {} bytes received do not match their SHA-256: take it once more", written_));
  }
  CAIRN_RETURN_IF_ERROR(Write(0));
  CAIRN_RETURN_IF_ERROR(sink_->Commit());
  CAIRN_RETURN_IF_ERROR(Sync());
  if (is_stream()) return absl::OkStatus();
  if (!NamesOpenFile(part_, file_.get()))
    return absl::AbortedError(fmt::format("{} was removed or replaced during the download", part_));
  CAIRN_RETURN_IF_ERROR(files::Rename(part_, path_));
  return files::Sync(DirectoryOf(path_));
}

absl::StatusOr<kv::etcd::BackupFile> OpenBackup(const std::string& path, const std::string& key_file,
                                                kv::recovery::BackupDigest digest,
                                                const kv::Progress& progress) {
  CAIRN_ASSIGN_OR_RETURN(const auto key, kv::recovery::ReadOptionalKey(key_file));
  return kv::etcd::BackupFile::Open(path, key, digest, progress);
}

void PrintWarnings(CommandContext& context, kv::etcd::BackupFile& backup) {
  for (const std::string& warning : backup.Warnings())
    context.Err(fmt::format("Warning: {}\n", kv::EscapeUnprintable(warning)));
}

RestoreNeeds RestoreNeeds::Of(kv::ClusterVersion version, std::string_view program) {
  constexpr std::array kFirstRelease = {"0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0"};
  static_assert(kFirstRelease.size() == kv::kSupportedClusterVersion);
  const bool is_known = version > 0 && version <= kFirstRelease.size();
  return {.cluster_version = version,
          .oldest_release = is_known ? kFirstRelease.at(version - 1) : Printable(program)};
}

std::string RestoreNeeds::Text() const {
  return fmt::format("{}; release {} and later can restore it",
                     cluster_version == 0 ? "not recorded" : std::to_string(cluster_version), oldest_release);
}

}  // namespace cairn::ctl
