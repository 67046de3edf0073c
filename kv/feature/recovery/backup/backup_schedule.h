#pragma once

#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>
#include <absl/time/time.h>

#include <algorithm>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "kv/feature/recovery/backup/backup_source.h"
#include "raft/thread/thread.h"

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

// A condition variable whose timeouts follow the monotonic clock. Abseil's follow the wall clock, so setting
// that back by an hour makes them an hour longer. Thread-safe.
class SteadyCondition {
 public:
  // Returns `done()`. Whoever makes that true must call SignalAll().
  template <typename Predicate>
  bool Await(absl::Mutex& mu, absl::Duration timeout, Predicate done) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu) {
    constexpr absl::Duration kLongest = absl::Hours(1'000'000);  // The deadline must not overflow.
    Lockable lockable{mu};
    return condition_.wait_for(lockable, absl::ToChronoNanoseconds(std::min(timeout, kLongest)), done);
  }
  void SignalAll() { condition_.notify_all(); }

 private:
  struct Lockable {
    absl::Mutex& mu;
    void lock() ABSL_NO_THREAD_SAFETY_ANALYSIS { mu.Lock(); }
    void unlock() ABSL_NO_THREAD_SAFETY_ANALYSIS { mu.Unlock(); }
  };

  std::condition_variable_any condition_;
};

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
