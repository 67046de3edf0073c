#include "kv/recovery/backup/directory_target.h"

#include "kv/recovery/objects/timed_calls.h"
#include "raft/base/status.h"

namespace cairn::kv::recovery {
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
