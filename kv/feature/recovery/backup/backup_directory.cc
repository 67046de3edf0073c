#include "kv/feature/recovery/backup/backup_directory.h"

#include <algorithm>
#include <filesystem>

#include "kv/feature/recovery/objects/timed_calls.h"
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
  CAIRN_RETURN_IF_ERROR(partial_.Create());
  auto file =
      std::make_unique<ForwardingWriter>([this](std::string_view bytes) { return partial_.Append(bytes); });
  CAIRN_ASSIGN_OR_RETURN(writer_, Encrypting(std::move(file), kBackupObjectName, options_.key));
  return absl::OkStatus();
}

absl::StatusOr<bool> BackupDirectory::VerifyNext() {
  if (reader_ == nullptr) {
    CAIRN_RETURN_IF_ERROR(writer_->Commit());
    CAIRN_RETURN_IF_ERROR(partial_.Sync());
    CAIRN_ASSIGN_OR_RETURN(auto input, OpenBackupStream(PartialPath(), options_.key));
    CAIRN_RETURN_IF_ERROR(input->ReadSizeFromHeader());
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

namespace {

class DirectoryTarget final : public BackupTarget {
 public:
  DirectoryTarget(const BackupDirectory::Options& options, absl::Duration timeout)
      : directory_(std::make_shared<BackupDirectory>(options)), calls_(options.path, timeout) {}

  std::optional<absl::Time> Recover() override {
    calls_.Call(&BackupDirectory::Discard, directory_)
        .IgnoreError();  // The first backup reports what is wrong.
    const auto names = calls_.Call(&BackupDirectory::List, directory_);
    if (!names.ok() || names->empty()) return std::nullopt;
    return names->back().time;
  }

  absl::StatusOr<Saved> Save(const Job& job) override {
    absl::StatusOr<Saved> saved = WriteAndPublish(job);
    if (!saved.ok())
      calls_.Call(&BackupDirectory::Discard, directory_).IgnoreError();  // Create() repeats it.
    return saved;
  }

  void Cancel() override { calls_.Cancel(); }

 private:
  absl::StatusOr<Saved> WriteAndPublish(const Job& job) {
    CAIRN_RETURN_IF_ERROR(calls_.Call(&BackupDirectory::Create, directory_));
    CAIRN_RETURN_IF_ERROR(CopyStore(job));
    for (bool verified = false; !verified;) {
      CAIRN_RETURN_IF_ERROR(job.check());
      CAIRN_ASSIGN_OR_RETURN(verified, calls_.Call(&BackupDirectory::VerifyNext, directory_));
    }
    return calls_.Call(&BackupDirectory::Publish, directory_, job.time);
  }

  absl::Status CopyStore(const Job& job) {
    CAIRN_ASSIGN_OR_RETURN(const auto source, job.open());
    CAIRN_RETURN_IF_ERROR(calls_.Call(&BackupDirectory::Expect, directory_, source->file_bytes()));
    return source->CopyTo([&](std::string piece) {
      CAIRN_RETURN_IF_ERROR(job.check());
      return calls_.Call(&BackupDirectory::Append, directory_, std::move(piece));
    });
  }

  const std::shared_ptr<BackupDirectory> directory_;  // A hung call keeps it alive.
  TimedCalls calls_;
};

}  // namespace

std::unique_ptr<BackupTarget> MakeDirectoryTarget(const BackupDirectory::Options& options,
                                                  absl::Duration timeout) {
  return std::make_unique<DirectoryTarget>(options, timeout);
}

}  // namespace cairn::kv::recovery
