#include "kv/feature/recovery/backup/backup_schedule.h"

#include <absl/time/clock.h>

#include <algorithm>
#include <chrono>

#include "raft/base/status.h"

namespace cairn::kv::recovery {
namespace {

constexpr absl::Duration kBackupPollInterval = absl::Milliseconds(100);

}  // namespace

BackupSchedule::BackupSchedule(Options options, std::unique_ptr<BackupTarget> target)
    : options_(std::move(options)),
      target_(std::move(target)),
      stats_{.interval = options_.interval},
      thread_("cairn-backup", [this] { Run(); }) {}

BackupSchedule::~BackupSchedule() {
  Cancel();
  thread_.Stop();
}

void BackupSchedule::Begin() {
  const absl::MutexLock lock(&mu_);
  begun_ = true;
}

void BackupSchedule::Cancel() {
  target_->Cancel();
  const absl::MutexLock lock(&mu_);
  begun_ = true;
  cancelled_ = true;
  wake_.SignalAll();
}

BackupSchedule::Stats BackupSchedule::stats() const {
  const absl::MutexLock lock(&mu_);
  return stats_;
}

absl::Status BackupSchedule::Pause(absl::Duration time) {
  const absl::MutexLock lock(&mu_);
  const auto cancelled = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return cancelled_; };
  return wake_.Await(mu_, time, cancelled) ? absl::CancelledError() : absl::OkStatus();
}

// The schedule continues across restarts: a crash loop must not replace all older backups.
absl::Duration BackupSchedule::AwaitBegin() {
  const absl::Time newest = target_->Recover().value_or(absl::InfiniteFuture());
  const bool found = newest <= absl::Now();
  const absl::MutexLock lock(&mu_);
  if (found) stats_.last_success = newest;
  mu_.Await(absl::Condition(&begun_));
  return found ? stats_.last_success + options_.interval - absl::Now() : absl::ZeroDuration();
}

void BackupSchedule::Run() {
  absl::Duration retry = options_.first_retry;
  for (absl::Duration wait = AwaitBegin(); AwaitDue(wait).ok();) {
    const auto began = std::chrono::steady_clock::now();
    const auto backup = TakeBackup();
    if (!Pause().ok()) return;
    const absl::Status error =
        backup.ok() ? Annotate(backup->pruned, "saved " + backup->name) : backup.status();
    const absl::Duration took = absl::FromChrono(std::chrono::steady_clock::now() - began);
    // However short the interval, backups run at most half of the time.
    wait = std::max(took, backup.ok() ? options_.interval - took
                                      : std::min(retry, options_.max_retry.value_or(options_.interval)));
    retry = backup.ok() ? options_.first_retry : 2 * retry;
    {
      const absl::MutexLock lock(&mu_);
      if (!error.ok()) ++stats_.failures;
      stats_.last_error = error;
      stats_.next_attempt = absl::Now() + wait;
    }
    options_.on_result(error.ok() ? absl::StatusOr<std::string>(backup->name) : error);
  }
}

absl::Status BackupSchedule::AwaitDue(absl::Duration time) {
  CAIRN_RETURN_IF_ERROR(Pause(time));
  while (!target_->WantsBackup()) CAIRN_RETURN_IF_ERROR(Pause(kBackupPollInterval));
  return absl::OkStatus();
}

absl::StatusOr<BackupTarget::Saved> BackupSchedule::TakeBackup() {
  const auto open = [this]() -> absl::StatusOr<std::unique_ptr<BackupSource>> {
    CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<StoreImage> image, options_.make_image());
    return BackupSource::Open(std::move(image), options_.origin);
  };
  const BackupTarget::Job job{.time = absl::Now(), .open = open, .check = [this] { return Pause(); }};
  CAIRN_ASSIGN_OR_RETURN(BackupTarget::Saved saved, target_->Save(job));
  const absl::MutexLock lock(&mu_);
  stats_.last_success = job.time;
  return saved;
}

}  // namespace cairn::kv::recovery
