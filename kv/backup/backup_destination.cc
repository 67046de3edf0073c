#include "kv/backup/backup_destination.h"

#include <absl/synchronization/mutex.h>
#include <absl/time/clock.h>

#include <algorithm>

namespace cairn::kv {

struct BackupDestination::Shared {
  explicit Shared(BackupDirectory::Options options) : directory(std::move(options)) {}

  BackupDirectory directory;
  absl::Mutex mu;
  absl::CondVar changed;
  bool running ABSL_GUARDED_BY(mu) = false;
  absl::Time final_deadline ABSL_GUARDED_BY(mu) = absl::InfiniteFuture();
};

BackupDestination::BackupDestination(BackupDirectory::Options options, absl::Duration timeout)
    : timed_out_(absl::DeadlineExceededError(
          fmt::format("{} has not responded for {}", options.path, absl::FormatDuration(timeout)))),
      timeout_(timeout),
      shared_(std::make_shared<Shared>(std::move(options))) {}

BackupDestination::~BackupDestination() {
  if (thread_.joinable()) thread_.detach();
}

void BackupDestination::Cancel() {
  const absl::MutexLock lock(&shared_->mu);
  shared_->final_deadline = std::min(shared_->final_deadline, absl::Now() + absl::Seconds(1));
  shared_->changed.Signal();
}

absl::Status BackupDestination::Run(absl::AnyInvocable<void(BackupDirectory&)> call) {
  const absl::MutexLock lock(&shared_->mu);
  if (shared_->running) return timed_out_;
  if (thread_.joinable()) thread_.join();
  shared_->running = true;
  thread_ = std::thread([shared = shared_, job = std::move(call)]() mutable {
    job(shared->directory);
    const absl::MutexLock returned(&shared->mu);
    shared->running = false;
    shared->changed.Signal();
  });
  const absl::Time deadline = absl::Now() + timeout_;
  while (shared_->running) {
    if (shared_->changed.WaitWithDeadline(&shared_->mu, std::min(deadline, shared_->final_deadline)))
      return timed_out_;
  }
  thread_.join();
  return absl::OkStatus();
}

}  // namespace cairn::kv
