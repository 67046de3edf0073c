#include "kv/backup/backup_schedule.h"

#include <absl/time/clock.h>
#include <pthread.h>

#include <algorithm>
#include <chrono>

#include "raft/base/status.h"

namespace cairn::kv {
namespace {

constexpr absl::Duration kFirstBackupRetry = absl::Seconds(10);

}  // namespace

BackupSchedule::BackupSchedule(Options options)
    : options_(std::move(options)),
      directory_(std::make_shared<BackupDirectory>(options_.directory)),
      calls_(options_.directory.path, options_.io_timeout),
      stats_{.interval = options_.interval},
      thread_([this] { Run(); }) {}

BackupSchedule::~BackupSchedule() {
  Cancel();
  thread_.join();
}

void BackupSchedule::Begin() {
  const absl::MutexLock lock(&mu_);
  begun_ = true;
}

void BackupSchedule::Cancel() {
  calls_.Cancel();
  const absl::MutexLock lock(&mu_);
  begun_ = true;
  cancelled_ = true;
}

BackupSchedule::Stats BackupSchedule::stats() const {
  const absl::MutexLock lock(&mu_);
  return stats_;
}

absl::Status BackupSchedule::Pause(absl::Duration time) {
  const absl::MutexLock lock(&mu_);
  return mu_.AwaitWithTimeout(absl::Condition(&cancelled_), time) ? absl::CancelledError() : absl::OkStatus();
}

// The schedule continues across restarts: a crash loop must not replace all older backups.
absl::Duration BackupSchedule::AwaitBegin() {
  calls_.Call(&BackupDirectory::Discard, directory_)
      .IgnoreError();  // The first backup reports what is wrong.
  const auto names = calls_.Call(&BackupDirectory::List, directory_);
  const bool found = names.ok() && !names->empty() && names->back().time <= absl::Now();
  const absl::MutexLock lock(&mu_);
  if (found) stats_.last_success = names->back().time;
  mu_.Await(absl::Condition(&begun_));
  return found ? stats_.last_success + options_.interval - absl::Now() : absl::ZeroDuration();
}

void BackupSchedule::Run() {
  pthread_setname_np(pthread_self(), "cairn-backup");
  absl::Duration retry = kFirstBackupRetry;
  for (absl::Duration wait = AwaitBegin(); Pause(wait).ok();) {
    const auto began = std::chrono::steady_clock::now();
    const auto backup = TakeBackup();
    if (!backup.ok())
      calls_.Call(&BackupDirectory::Discard, directory_).IgnoreError();  // Create() repeats it.
    if (!Pause().ok()) return;
    const absl::Status error =
        backup.ok() ? Annotate(backup->pruned, "saved " + backup->path) : backup.status();
    const absl::Duration took = absl::FromChrono(std::chrono::steady_clock::now() - began);
    // However short the interval, backups run at most half of the time.
    wait = std::max(took, backup.ok() ? options_.interval - took : std::min(retry, options_.interval));
    retry = backup.ok() ? kFirstBackupRetry : 2 * retry;
    {
      const absl::MutexLock lock(&mu_);
      if (!error.ok()) ++stats_.failures;
      stats_.last_error = error;
      stats_.next_attempt = absl::Now() + wait;
    }
    options_.on_result(error.ok() ? absl::StatusOr<std::string>(backup->path) : error);
  }
}

absl::StatusOr<BackupDirectory::Published> BackupSchedule::TakeBackup() {
  CAIRN_RETURN_IF_ERROR(calls_.Call(&BackupDirectory::Create, directory_));
  const absl::Time taken = absl::Now();
  CAIRN_RETURN_IF_ERROR(CopyStore());
  for (bool verified = false; !verified;) {
    CAIRN_RETURN_IF_ERROR(Pause());
    CAIRN_ASSIGN_OR_RETURN(verified, calls_.Call(&BackupDirectory::VerifyNext, directory_));
  }
  CAIRN_ASSIGN_OR_RETURN(auto published, calls_.Call(&BackupDirectory::Publish, directory_, taken));
  const absl::MutexLock lock(&mu_);
  stats_.last_success = taken;
  return published;
}

absl::Status BackupSchedule::CopyStore() {
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<StoreImage> image, options_.make_image());
  CAIRN_ASSIGN_OR_RETURN(const auto source, BackupSource::Open(std::move(image), options_.origin));
  CAIRN_RETURN_IF_ERROR(calls_.Call(&BackupDirectory::Expect, directory_, source->bytes() + Sha256::kBytes));
  while (true) {
    CAIRN_RETURN_IF_ERROR(Pause());
    CAIRN_ASSIGN_OR_RETURN(std::string piece, source->Next());
    if (piece.empty()) break;
    CAIRN_RETURN_IF_ERROR(calls_.Call(&BackupDirectory::Append, directory_, std::move(piece)));
  }
  return calls_.Call(&BackupDirectory::Append, directory_, source->Digest());
}

}  // namespace cairn::kv
