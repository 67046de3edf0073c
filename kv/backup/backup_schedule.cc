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
      destination_(options_.directory, options_.io_timeout),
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
  destination_.Cancel();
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
  destination_.Call(&BackupDirectory::Discard).IgnoreError();  // The first backup reports what is wrong.
  const auto names = destination_.Call(&BackupDirectory::List);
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
    const absl::StatusOr<std::string> path = TakeBackup();
    const absl::Status cleaned =
        destination_.Call(path.ok() ? &BackupDirectory::Prune : &BackupDirectory::Discard);
    if (!Pause().ok()) return;
    if (!path.ok() || !cleaned.ok()) {
      const absl::MutexLock lock(&mu_);
      ++stats_.failures;
    }
    options_.on_result(path.ok() && !cleaned.ok() ? Annotate(cleaned, "saved " + *path) : path);
    const absl::Duration took = absl::FromChrono(std::chrono::steady_clock::now() - began);
    // However short the interval, backups run at most half of the time.
    wait = std::max(took, path.ok() ? options_.interval - took : std::min(retry, options_.interval));
    retry = path.ok() ? kFirstBackupRetry : 2 * retry;
  }
}

absl::StatusOr<std::string> BackupSchedule::TakeBackup() {
  CAIRN_RETURN_IF_ERROR(destination_.Call(&BackupDirectory::Create));
  const absl::Time taken = absl::Now();
  CAIRN_RETURN_IF_ERROR(CopyStore());
  for (bool verified = false; !verified;) {
    CAIRN_RETURN_IF_ERROR(Pause());
    CAIRN_ASSIGN_OR_RETURN(verified, destination_.Call(&BackupDirectory::VerifyNext));
  }
  CAIRN_ASSIGN_OR_RETURN(std::string path, destination_.Call(&BackupDirectory::Publish, taken));
  const absl::MutexLock lock(&mu_);
  stats_.last_success = taken;
  return path;
}

absl::Status BackupSchedule::CopyStore() {
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<StoreImage> owned, options_.make_image());
  StoreImage& image = *owned;
  CAIRN_ASSIGN_OR_RETURN(const auto source, BackupSource::Open(std::move(owned), options_.origin));
  CAIRN_RETURN_IF_ERROR(destination_.Call(&BackupDirectory::Expect, source->bytes() + Sha256::kBytes));
  while (true) {
    CAIRN_RETURN_IF_ERROR(Pause());
    CAIRN_ASSIGN_OR_RETURN(std::string piece, source->Next());
    if (piece.empty()) break;
    CAIRN_RETURN_IF_ERROR(destination_.Call(&BackupDirectory::Append, std::move(piece)));
  }
  CAIRN_RETURN_IF_ERROR(CheckTables(image));
  return destination_.Call(&BackupDirectory::Append, source->Digest());
}

// The backup's own checksums would also match a table that was corrupt before it was copied.
absl::Status BackupSchedule::CheckTables(StoreImage& image) {
  CAIRN_ASSIGN_OR_RETURN(const std::shared_ptr<OrderedKv> store, image.Open());
  for (const std::string& table : store->Tables()) {
    CAIRN_RETURN_IF_ERROR(Pause());
    CAIRN_RETURN_IF_ERROR(store->CheckTable(table));
  }
  return absl::OkStatus();
}

}  // namespace cairn::kv
