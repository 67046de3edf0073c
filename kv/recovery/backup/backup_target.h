#pragma once

#include <absl/status/statusor.h>
#include <absl/time/time.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "kv/recovery/backup/backup_source.h"

namespace cairn::kv::recovery {

// Where a BackupSchedule stores its backups: a directory or an archive. Called on the schedule's thread,
// except for Cancel().
class BackupTarget {
 public:
  struct Job {
    absl::Time time;
    std::function<absl::StatusOr<std::unique_ptr<BackupSource>>()> open;  // Takes the checkpoint.
    std::function<absl::Status()> check;  // An error once the schedule is cancelled.
  };
  struct Saved {
    std::string name;
    absl::Status pruned = absl::OkStatus();  // The result of deleting older backups.
  };

  virtual ~BackupTarget() = default;

  // Called first. Returns the time of the backup from which the schedule continues.
  virtual std::optional<absl::Time> Recover() { return std::nullopt; }
  // A backup that is due waits for this.
  virtual bool WantsBackup() { return true; }
  // Stores a backup and reads it back.
  virtual absl::StatusOr<Saved> Save(const Job& job) = 0;
  // Makes a blocked call return soon.
  virtual void Cancel() = 0;
};

}  // namespace cairn::kv::recovery
