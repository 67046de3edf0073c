#include "kv/feature/recovery/backup/restored_directory.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include "kv/datadir/locked_directory.h"
#include "kv/datadir/member_folder.h"
#include "kv/store/directory/disk_store_directory.h"
#include "kv/store/directory/snapshot_transfer.h"
#include "kv/store/generation.h"
#include "kv/store/revision_bump.h"
#include "kv/store/schema/auth_rows.h"
#include "kv/store/schema/schema.h"
#include "raft/base/checksum.h"
#include "raft/base/files.h"
#include "raft/base/status.h"
#include "raft/base/unique_fd.h"
#include "raft/log/entropy.h"
#include "raft/log/posix_disk.h"
#include "raft/log/segmented_log.h"

namespace cairn::kv::recovery {
namespace {

// Each block is verified before it is written, and the whole backup before the store is opened.
absl::Status CopyFiles(BackupReader& backup, IncomingStore& incoming) {
  std::string bytes;
  while (true) {
    CAIRN_ASSIGN_OR_RETURN(const std::optional<BackupBlock> block, backup.Next(bytes));
    if (!block) return absl::OkStatus();
    const IncomingStore::Position at{.file = block->file, .offset = block->offset};
    CAIRN_RETURN_IF_ERROR(incoming.Write(at, bytes));
  }
}

// Deletes the `meta` rows that describe the old cluster, such as alarms and former members.
absl::Status DeleteClusterRows(OrderedKv& kv, WriteBatch& batch) {
  constexpr std::array<std::string_view, 6> kKeptRows = {schema::kStateRow,     schema::kFormatRow,
                                                         schema::kCompactedRow, schema::kCompactionRow,
                                                         schema::kWatermarkRow, schema::kQuotaUsageRow};
  const auto cursor = kv.NewCursor(Family::kMeta, {.lower = "", .upper = std::nullopt});
  for (cursor->Seek(""); cursor->Valid(); cursor->Next()) {
    if (cursor->key() == schema::kClusterVersionRow || cursor->key().starts_with(schema::kAuthRowPrefix) ||
        cursor->key().starts_with(schema::kQuotaRowPrefix))
      continue;
    if (!std::ranges::contains(kKeptRows, cursor->key())) {
      batch.Delete(Family::kMeta, cursor->key());
    }
  }
  return cursor->status();
}

// The rows of a partly applied request would become visible below the raised revision. Only a replay needs
// the key index, whose rebuilding reads all recent records.
absl::StatusOr<schema::StateRow> RollBackAndReplay(const OpenedStore& store,
                                                   const StoreOptions& store_options,
                                                   const RestoreOptions& options) {
  if (!options.replay) return Generation::RollBack(store, store_options);
  CAIRN_ASSIGN_OR_RETURN(const std::shared_ptr<Generation> generation,
                         Generation::Open(store, store_options, nullptr));
  CAIRN_RETURN_IF_ERROR(options.replay(generation));
  return generation->state();
}

}  // namespace

absl::StatusOr<RestoredStore> RestoreStore(BackupReader& backup, const std::string& directory,
                                           const RestoreOptions& options) {
  // A replay writes in order and reads little, so a server's caches would only take memory.
  const StoreOptions store_options{.block_cache_bytes = 32 << 20,
                                   .memtable_bytes = 16 << 20,
                                   .key_index_bytes = 16 << 20,
                                   .record_cache_bytes = 1 << 20};
  DiskStoreDirectory store_directory(directory, store_options);
  store_directory.DiscardIncoming(
      [](std::string_view /*position*/) { return true; });  // Left by a killed restore.
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<IncomingStore> incoming,
                         store_directory.Receive(backup.info().image));
  CAIRN_RETURN_IF_ERROR(CopyFiles(backup, *incoming));
  CAIRN_ASSIGN_OR_RETURN(const OpenedStore opened, incoming->Open());
  CAIRN_ASSIGN_OR_RETURN(const schema::StateRow restored, RollBackAndReplay(opened, store_options, options));
  OrderedKv& kv = *opened.kv;
  const std::unique_ptr<WriteBatch> batch = kv.NewBatch();
  CAIRN_RETURN_IF_ERROR(DeleteClusterRows(kv, *batch));
  CAIRN_ASSIGN_OR_RETURN(const schema::StateRow state,
                         PutRaisedState(restored, options.revision_bump, *batch));
  batch->Put(Family::kMeta, schema::kMembersRow, schema::EncodeMembers(options.members));
  batch->Put(Family::kMeta, schema::kGenesisRow, schema::EncodeMembers(options.members));
  CAIRN_RETURN_IF_ERROR(kv.Write(*batch));
  CAIRN_RETURN_IF_ERROR(kv.FlushAll());
  CAIRN_RETURN_IF_ERROR(incoming->MakeCurrent());
  return RestoredStore{.meta = SnapshotMetaOf(state, options.members), .revision = state.revision};
}

namespace {

namespace fs = std::filesystem;

std::string MarkerPath(const std::string& path) { return path + "/" + LockedDirectory::kRestoring; }

std::string MarkerLine(raft::Incarnation incarnation) {
  return fmt::format("incarnation {:016x}\n", incarnation.value());
}

// The log gets its identity first. The marker in `data` shows whether an interrupted restore wrote it.
bool IsLogOfInterruptedRestore(const std::string& path, const std::string& data) {
  if (std::error_code error; fs::exists(data + "/identity", error)) return false;
  const std::optional<OwnerRecord> owner = LockedDirectory::OwnerOf(path).value_or(std::nullopt);
  return owner &&
         files::ReadAll(MarkerPath(data)).value_or("").find(MarkerLine(owner->identity.incarnation)) !=
             std::string::npos;
}

absl::Status CheckUnused(const std::string& path, std::string_view flag, const std::string& data) {
  std::error_code error;
  const bool interrupted = fs::exists(MarkerPath(path), error) && !fs::exists(path + "/identity", error);
  if (interrupted || !LockedDirectory::HasContent(path) || IsLogOfInterruptedRestore(path, data))
    return absl::OkStatus();
  return absl::FailedPreconditionError(
      fmt::format("{} exists and is not empty; give another {}, or move this one away", path, flag));
}

// Locks the directory, writes the restore marker, and removes the remains of an interrupted restore.
absl::StatusOr<std::unique_ptr<LockedDirectory>> BeginRestore(const std::string& path, std::string_view flag,
                                                              const std::string& data) {
  // Avoids creating a lock file in a foreign directory.
  CAIRN_RETURN_IF_ERROR(CheckUnused(path, flag, data));
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<LockedDirectory> directory, LockedDirectory::Open(path, flag));
  CAIRN_RETURN_IF_ERROR(CheckUnused(path, flag, data));
  CAIRN_RETURN_IF_ERROR(files::Append(MarkerPath(path), "a backup is being restored here\n"));
  CAIRN_RETURN_IF_ERROR(files::Sync(path));
  std::error_code error;
  for (const fs::directory_entry& entry : fs::directory_iterator(path, error)) {
    const std::string name = entry.path().filename();
    if (name != LockedDirectory::kRestoring && name != LockedDirectory::kFormerMember && name != "LOCK" &&
        name != "lost+found")
      files::RemoveTree(entry.path());
  }
  return directory;
}

absl::Status FinishRestore(const std::string& path) {
  files::RemoveTree(MarkerPath(path));
  return files::Sync(path);
}

// Gives root's files below `directory` to `owner`. That user can replace any name meanwhile, so `path` only
// supplies names, and no symbolic or hard link is followed.
absl::Status ChangeOwnerBelow(const UniqueFd& directory, const fs::path& path, const struct stat& owner) {
  std::error_code error;
  for (fs::directory_iterator entry(path, error), end; !error && entry != end; entry.increment(error)) {
    const std::string name = entry->path().filename();
    if (name == "lost+found") continue;
    const UniqueFd file(
        openat(directory.get(), name.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
    if (!file.valid() && errno == ELOOP) continue;
    struct stat found = {};
    if (!file.valid() || fstat(file.get(), &found) != 0)
      return absl::ErrnoToStatus(errno, entry->path().native());
    if (found.st_uid != 0 || (!S_ISDIR(found.st_mode) && found.st_nlink > 1)) continue;
    if (S_ISDIR(found.st_mode)) CAIRN_RETURN_IF_ERROR(ChangeOwnerBelow(file, entry->path(), owner));
    // Root in a container may not be allowed to. The restore is still valid for a cairnd that runs as root.
    if (fchown(file.get(), owner.st_uid, owner.st_gid) != 0) continue;
    if (fsync(file.get()) != 0) return absl::ErrnoToStatus(errno, entry->path().native());
  }
  return error ? absl::ErrnoToStatus(error.value(), path.native()) : absl::OkStatus();
}

// Root usually restores for a cairnd that runs as the directory's owner.
absl::Status InheritDirectoryOwner(const std::string& path) {
  if (geteuid() != 0) return absl::OkStatus();
  const UniqueFd directory(open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  struct stat owner = {};
  if (!directory.valid() || fstat(directory.get(), &owner) != 0) return absl::ErrnoToStatus(errno, path);
  if (owner.st_uid == 0) return absl::OkStatus();
  return Annotate(ChangeOwnerBelow(directory, path, owner), "restored, but cannot change the files' owner");
}

}  // namespace

absl::Status DiscardUnfinishedRestore(const Settings& settings) {
  const std::string& path = settings.data_directory;
  if (std::error_code error; !fs::exists(MarkerPath(path), error) || fs::exists(path + "/identity", error))
    return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const auto data, BeginRestore(path, "--data-dir", path));
  if (LockedDirectory::HasContent(settings.log_directory)) {
    CAIRN_ASSIGN_OR_RETURN(const auto log, BeginRestore(settings.log_directory, "--wal-dir", path));
    CAIRN_RETURN_IF_ERROR(files::Sync(log->path()));
    CAIRN_RETURN_IF_ERROR(FinishRestore(log->path()));
  }
  CAIRN_RETURN_IF_ERROR(files::Sync(path));  // The marker must be the last to go.
  return FinishRestore(path);
}

raft::ClusterId RestoredClusterId(const Bootstrap& bootstrap, std::uint64_t backup,
                                  std::int64_t revision_bump, raft::Incarnation incarnation) {
  std::string begins_with = fmt::format("{:x} {}", bootstrap.cluster.value(), revision_bump);
  if (bootstrap.members.members.size() == 1) begins_with += fmt::format(" {:x}", incarnation.value());
  return raft::ClusterId{Checksum(begins_with, backup)};
}

absl::Status CreateLogAt(const std::string& path, const raft::EntryId& base) {
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<raft::PosixDisk> disk, raft::PosixDisk::Open(path));
  // The next segment has the usual size.
  CAIRN_ASSIGN_OR_RETURN(const raft::SegmentedLog::Opened opened,
                         raft::SegmentedLog::Open(*disk, {.segment_bytes = 64 << 10, .spare_segments = 0}));
  std::array<raft::LogWrite, 1> writes;
  writes[0].number = raft::WriteNumber{1};
  writes[0].hard_state = raft::HardState{.term = base.term, .vote = std::nullopt};
  CAIRN_RETURN_IF_ERROR(opened.log->Write(writes));
  return opened.log->Reset(base);
}

absl::StatusOr<RestoredMember> RestoreDirectory(const Settings& settings, BackupReader& backup,
                                                std::int64_t revision_bump) {
  const auto unpack = [&backup](const std::string& directory,
                                const RestoreOptions& options) -> absl::StatusOr<RestoredContents> {
    CAIRN_ASSIGN_OR_RETURN(const RestoredStore store, RestoreStore(backup, directory, options));
    return RestoredContents{.store = store, .checksum = backup.checksum()};
  };
  return RestoreDirectory(settings, unpack, revision_bump);
}

absl::StatusOr<RestoredMember> RestoreDirectory(const Settings& settings, MakeStore make_store,
                                                std::int64_t revision_bump) {
  const Bootstrap bootstrap = MakeBootstrap(settings);
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<LockedDirectory> data,
                         BeginRestore(settings.data_directory, "--data-dir", settings.data_directory));
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<LockedDirectory> log,
                         BeginRestore(settings.log_directory, "--wal-dir", settings.data_directory));
  const std::string directory = data->path() + "/store";
  const auto contents = make_store(directory, {.members = bootstrap.members, .revision_bump = revision_bump});
  if (!contents.ok()) {
    files::RemoveTree(directory);  // The marker stays, so that cairnd does not start empty here.
    return contents.status();
  }
  const RestoredStore& store = contents->store;
  CAIRN_RETURN_IF_ERROR(CreateLogAt(log->path(), store.meta.last));
  const raft::Incarnation incarnation{RandomNonZero()};
  const OwnerRecord owner{
      .identity = {.cluster = RestoredClusterId(bootstrap, contents->checksum, revision_bump, incarnation),
                   .member = bootstrap.self,
                   .incarnation = incarnation},
      .complete = true,
      .cluster_of_flags = bootstrap.cluster};
  CAIRN_RETURN_IF_ERROR(files::Append(MarkerPath(data->path()), MarkerLine(incarnation)));
  CAIRN_RETURN_IF_ERROR(files::Sync(MarkerPath(data->path())));
  CAIRN_RETURN_IF_ERROR(log->WriteOwner(owner));
  CAIRN_RETURN_IF_ERROR(FinishRestore(log->path()));
  if (settings.as_etcd) CAIRN_RETURN_IF_ERROR(MemberFolder(data->path()).WritePlaceholder(incarnation));
  CAIRN_RETURN_IF_ERROR(data->WriteOwner(owner));
  // The directory is now valid, even if the marker remains.
  CAIRN_RETURN_IF_ERROR(FinishRestore(data->path()));
  CAIRN_RETURN_IF_ERROR(InheritDirectoryOwner(log->path()));
  CAIRN_RETURN_IF_ERROR(InheritDirectoryOwner(data->path()));
  return RestoredMember{.identity = owner.identity, .store = store};
}

}  // namespace cairn::kv::recovery
