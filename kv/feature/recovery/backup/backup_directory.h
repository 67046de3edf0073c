#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/feature/recovery/backup/backup_name.h"
#include "kv/feature/recovery/backup/backup_reader.h"
#include "kv/feature/recovery/backup/backup_schedule.h"
#include "kv/feature/recovery/objects/staged_file.h"

namespace cairn::kv::recovery {

// Manages one member's backup files in a directory that may be shared. A backup is written under a temporary
// name, in steps of a few MiB at most. Not thread-safe.
class BackupDirectory {
 public:
  struct Options {
    std::string path;
    std::string prefix;  // File name prefix of this member; no other file is touched.
    std::size_t retention = 1;
    std::uint64_t keep_free_bytes = 0;  // See StagedFile.
    std::optional<ObjectKey> key = {};
  };

  explicit BackupDirectory(Options options)
      : options_(std::move(options)), partial_(PartialPath(), options_.keep_free_bytes) {}

  // Oldest first.
  [[nodiscard]] absl::StatusOr<std::vector<BackupName>> List() const;

  // The steps of a backup, in order.
  absl::Status Create();
  absl::Status Expect(std::uint64_t bytes) { return partial_.Expect(bytes); }
  absl::Status Append(std::string_view bytes) { return writer_->Append(bytes); }
  absl::StatusOr<bool> VerifyNext();  // True when the whole file has been read back.
  // Renames the backup and deletes older ones. A single step, because no step runs after a timeout.
  absl::StatusOr<BackupTarget::Saved> Publish(absl::Time taken);

  // Removes the temporary file, if there is one.
  absl::Status Discard();

 private:
  [[nodiscard]] std::string PartialPath() const { return options_.path + "/" + options_.prefix + "partial"; }
  [[nodiscard]] std::string PathOf(const BackupName& name) const {
    return options_.path + "/" + name.Format(options_.prefix);
  }
  [[nodiscard]] std::string UnsyncedPath() const {
    return options_.path + "/" + options_.prefix + "unsynced.db";
  }
  absl::Status Prune();

  const Options options_;
  StagedFile partial_;
  std::unique_ptr<ObjectWriter> writer_;  // Into `partial_`.
  std::unique_ptr<BackupReader> reader_;
};

// The target of --backup-dir. `timeout` applies to each step in the directory. Each runs on its own thread.
std::unique_ptr<BackupTarget> MakeDirectoryTarget(const BackupDirectory::Options& options,
                                                  absl::Duration timeout = absl::Minutes(1));

}  // namespace cairn::kv::recovery
