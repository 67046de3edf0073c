#include "kv/feature/etcd/format/export_backup.h"

#include <absl/cleanup/cleanup.h>
#include <absl/functional/function_ref.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <optional>
#include <string_view>
#include <system_error>
#include <utility>

#include "kv/feature/etcd/format/etcd_snapshot.h"
#include "kv/feature/etcd/format/export_store.h"
#include "kv/feature/recovery/backup/restored_directory.h"
#include "kv/store/directory/disk_store_directory.h"
#include "raft/base/files.h"
#include "raft/base/status.h"
#include "raft/base/unique_fd.h"

namespace cairn::kv::etcd {
namespace {

absl::Status WriteError(const std::string& path) {
  return absl::UnavailableError(
      fmt::format("cannot write {}: {}", path, std::generic_category().message(errno)));
}

// Writes a database without its SHA-256, and returns its revision. It may create files in `scratch`.
using WriteDatabase = absl::FunctionRef<absl::StatusOr<Revision>(const std::string& scratch,
                                                                 const bolt::BucketWriter::WriteAt& write)>;

absl::StatusOr<Revision> WriteSnapshot(WriteDatabase database, const std::string& scratch,
                                       const Progress& progress) {
  const std::string path = scratch + "/db";
  const UniqueFd file(open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (!file.valid()) return WriteError(path);
  const auto write_at = [&](std::uint64_t offset, std::string_view bytes) {
    for (std::size_t done = 0; done < bytes.size();) {
      const ssize_t count =
          pwrite(file.get(), bytes.data() + done, bytes.size() - done, static_cast<off_t>(offset + done));
      if (count < 0 && errno != EINTR) return WriteError(path);
      if (count > 0) done += static_cast<std::size_t>(count);
    }
    return absl::OkStatus();
  };
  CAIRN_ASSIGN_OR_RETURN(const Revision revision, database(scratch, write_at));
  // A second pass, because the first pages are written last.
  CAIRN_ASSIGN_OR_RETURN(const auto written, recovery::OpenBackupFile(path));
  CAIRN_ASSIGN_OR_RETURN(const std::string digest, DigestOfFile(*written, written->size(), progress));
  CAIRN_RETURN_IF_ERROR(write_at(written->size(), digest));
  if (fsync(file.get()) != 0) return WriteError(path);
  return revision;
}

absl::StatusOr<Revision> ConvertBackup(recovery::BackupReader& backup, const std::string& directory,
                                       const bolt::BucketWriter::WriteAt& write, const Progress& progress) {
  recovery::RestoreOptions options{.members = {}, .revision_bump = 0};
  options.members.config.voters = {raft::NodeId{1}};  // A store needs a member; it is not exported.
  options.members.members = {MemberInfo{.id = raft::NodeId{1}}};
  CAIRN_RETURN_IF_ERROR(recovery::RestoreStore(backup, directory, options).status());
  const StoreOptions store_options;
  CAIRN_ASSIGN_OR_RETURN(OpenedStore opened, DiskStoreDirectory(directory, store_options).OpenCurrent());
  CAIRN_ASSIGN_OR_RETURN(const auto generation, Generation::Open(std::move(opened), store_options, nullptr));
  CAIRN_ASSIGN_OR_RETURN(const View view, View::Take(generation));
  bolt::BucketWriter writer(write);
  CAIRN_RETURN_IF_ERROR(ExportStore(view, writer, progress));
  return view.current();
}

// An export has no label, whichever format it was made from.
absl::StatusOr<Revision> CopyDatabase(Snapshot& source, const bolt::BucketWriter::WriteAt& write) {
  constexpr std::uint64_t kStep = 1 << 20;
  CAIRN_ASSIGN_OR_RETURN(const Snapshot::Summary summary, source.Summarize());
  const std::uint64_t bytes = source.input().size() / recovery::kBackupPageBytes * recovery::kBackupPageBytes;
  std::string piece;
  for (std::uint64_t offset = 0; offset < bytes; offset += kStep) {
    CAIRN_RETURN_IF_ERROR(source.progress()("copying the snapshot", offset, bytes));
    const std::uint64_t length = std::min(kStep, bytes - offset);
    CAIRN_RETURN_IF_ERROR(source.input().Read(offset, length, piece));
    if (piece.size() != length) return Corruption(source.input().name(), offset, "the file is truncated");
    if (offset == 0) SetBackupLabel(piece, std::nullopt);
    CAIRN_RETURN_IF_ERROR(write(offset, piece));
  }
  return summary.revision;
}

constexpr const char* kExportLock = "/export.lock";

// The file gets its name once it is locked, so an unlocked one shows that its export has ended. On a file
// system without locks it never does.
absl::StatusOr<UniqueFd> LockExport(const std::string& scratch) {
  const std::string path = scratch + kExportLock + ".new";
  UniqueFd lock(open(path.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (!lock.valid()) return WriteError(path);
  if (flock(lock.get(), LOCK_EX | LOCK_NB) != 0) return lock;
  CAIRN_RETURN_IF_ERROR(files::Rename(path, scratch + kExportLock));
  CAIRN_RETURN_IF_ERROR(files::Sync(scratch));
  return lock;
}

bool IsAbandonedExport(const std::string& scratch) {
  struct stat found = {};
  if (lstat(scratch.c_str(), &found) != 0 || !S_ISDIR(found.st_mode) || found.st_uid != geteuid())
    return false;
  const UniqueFd lock(open((scratch + kExportLock).c_str(), O_RDWR | O_NOFOLLOW | O_CLOEXEC));
  return lock.valid() && flock(lock.get(), LOCK_EX | LOCK_NB) == 0;
}

// Removes the temporary directories of killed exports to `output`. Best effort.
void RemoveAbandonedExports(const std::string& output) {
  std::error_code error;
  const std::filesystem::path prefix = std::filesystem::absolute(output + ".part-", error);
  for (std::filesystem::directory_iterator entry(prefix.parent_path(), error), end; !error && entry != end;
       entry.increment(error)) {
    if (entry->path().filename().string().starts_with(prefix.filename().string()) &&
        IsAbandonedExport(entry->path()))
      files::RemoveTree(entry->path());
  }
}

absl::StatusOr<Revision> CreateOutput(const std::string& output, const Progress& progress,
                                      WriteDatabase database) {
  RemoveAbandonedExports(output);
  std::error_code error;
  if (std::filesystem::exists(output, error)) {
    return absl::AlreadyExistsError(fmt::format("{} exists; give another --output, or move it away", output));
  }
  std::string scratch = output + ".part-XXXXXX";
  if (mkdtemp(scratch.data()) == nullptr) return WriteError(output);
  const absl::Cleanup remover = [&scratch] { files::RemoveTree(scratch); };
  CAIRN_ASSIGN_OR_RETURN(const UniqueFd lock, LockExport(scratch));

  CAIRN_ASSIGN_OR_RETURN(const Revision revision, WriteSnapshot(database, scratch, progress));
  CAIRN_RETURN_IF_ERROR(files::Rename(scratch + "/db", output));
  CAIRN_RETURN_IF_ERROR(files::Sync(scratch + "/.."));
  return revision;
}

}  // namespace

absl::StatusOr<Revision> ExportBackup(BackupFile& backup, const std::string& output,
                                      const Progress& progress) {
  return CreateOutput(output, progress, [&](const auto& scratch, const auto& write) {
    return backup.etcd ? CopyDatabase(*backup.etcd, write)
                       : ConvertBackup(*backup.cairn, scratch + "/store", write, progress);
  });
}

}  // namespace cairn::kv::etcd
