#include "kv/recovery/backup/backup_directory.h"

#include <algorithm>
#include <filesystem>

#include "raft/base/files.h"
#include "raft/base/status.h"

namespace cairn::kv::recovery {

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
  reader_.reset();
  return partial_.Create();
}

absl::StatusOr<bool> BackupDirectory::VerifyNext() {
  if (reader_ == nullptr) {
    CAIRN_RETURN_IF_ERROR(partial_.Sync());
    CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<BackupBytesInput> input, OpenBackupFile(PartialPath()));
    CAIRN_ASSIGN_OR_RETURN(reader_, BackupReader::Open(std::move(input), BackupDigest::kRequired));
  }
  std::string bytes;
  CAIRN_ASSIGN_OR_RETURN(const std::optional<BackupBlock> block, reader_->Next(bytes));
  return !block.has_value();
}

absl::StatusOr<BackupTarget::Saved> BackupDirectory::Publish(absl::Time taken) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<BackupName> names, List());
  std::string path = PathOf({.sequence = names.empty() ? 1 : names.back().sequence + 1, .time = taken});
  CAIRN_RETURN_IF_ERROR(files::Rename(PartialPath(), path));
  absl::Status synced = files::Sync(options_.path);
  if (synced.ok()) return BackupTarget::Saved{.name = std::move(path), .pruned = Prune()};
  // A power loss may take this name away, so it must not displace a durable backup. It is the newest data
  // though, and replaces the previous such file.
  if (files::Rename(path, UnsyncedPath()).ok())
    return Annotate(synced, fmt::format("the backup is in {}, but may not be durable", UnsyncedPath()));
  RemoveFileIfPresent(path).IgnoreError();  // The first error is the cause.
  return synced;
}

absl::Status BackupDirectory::Prune() {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<BackupName> names, List());
  absl::Status status = RemoveFileIfPresent(UnsyncedPath());
  for (std::size_t i = 0; i + options_.retention < names.size(); ++i)
    status.Update(RemoveFileIfPresent(PathOf(names[i])));
  return status;
}

absl::Status BackupDirectory::Discard() {
  reader_.reset();
  return RemoveFileIfPresent(PartialPath());
}

}  // namespace cairn::kv::recovery
