#pragma once

#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>
#include <absl/time/time.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "kv/recovery/backup/backup_target.h"
#include "kv/recovery/backup/steady_condition.h"
#include "raft/thread/thread.h"

namespace cairn::kv::recovery {

// Saves a backup to a target every interval on its own thread, and retries failures. Thread-safe.
class BackupSchedule {
 public:
  struct Options {
    BackupOrigin origin;
    absl::Duration interval = absl::Hours(1);
    absl::Duration first_retry = absl::Seconds(10);  // Doubles with each failure,
    std::optional<absl::Duration> max_retry;         // up to this or else the interval.
    // Both are called on the schedule's thread.
    std::function<absl::StatusOr<std::unique_ptr<StoreImage>>()> make_image;
    std::function<void(const absl::StatusOr<std::string>& path)> on_result;
  };

  struct Stats {
    absl::Duration interval = absl::ZeroDuration();
    absl::Time last_success = absl::UnixEpoch();  // After a restart, the time of the newest file.
    std::uint64_t failures = 0;
    absl::Status last_error = absl::OkStatus();  // OK if the last attempt succeeded.
    absl::Time next_attempt = absl::InfinitePast();
  };

  BackupSchedule(Options options, std::unique_ptr<BackupTarget> target);
  ~BackupSchedule();  // Cancels, and waits until the store is no longer used.

  // No backup is taken before Begin() or after Cancel(). Both are idempotent and do not block.
  void Begin();
  void Cancel();

  [[nodiscard]] Stats stats() const;

 private:
  void Run();
  absl::Duration AwaitBegin();                                     // Returns the time until the first backup.
  absl::Status Pause(absl::Duration time = absl::ZeroDuration());  // An error if cancelled.
  absl::Status AwaitDue(absl::Duration time);
  absl::StatusOr<BackupTarget::Saved> TakeBackup();

  const Options options_;
  const std::unique_ptr<BackupTarget> target_;
  mutable absl::Mutex mu_;
  SteadyCondition wake_;
  bool begun_ ABSL_GUARDED_BY(mu_) = false;
  bool cancelled_ ABSL_GUARDED_BY(mu_) = false;
  Stats stats_ ABSL_GUARDED_BY(mu_);
  Thread thread_;
};

}  // namespace cairn::kv::recovery
