#include "kv/feature/recovery/objects/timed_calls.h"

#include <absl/synchronization/mutex.h>
#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <thread>

#include "kv/model/monotonic_time.h"
#include "raft/thread/thread.h"

namespace cairn::kv::recovery {

struct TimedCalls::Shared {
  absl::Mutex mu;
  absl::CondVar changed;
  std::set<std::thread::id> running ABSL_GUARDED_BY(mu);
  std::set<std::thread::id> hung ABSL_GUARDED_BY(mu);
  MonotonicTime final_deadline ABSL_GUARDED_BY(mu) = MonotonicTime::Never();
};

TimedCalls::TimedCalls(const std::string& path, absl::Duration timeout)
    : timed_out_(absl::DeadlineExceededError(
          fmt::format("{} has not responded for {}", path, absl::FormatDuration(timeout)))),
      timeout_(timeout),
      shared_(std::make_shared<Shared>()) {}

void TimedCalls::Cancel() {
  const absl::MutexLock lock(&shared_->mu);
  shared_->final_deadline = std::min(shared_->final_deadline, MonotonicNow() + absl::Seconds(1));
  shared_->changed.SignalAll();
}

absl::Status TimedCalls::Run(absl::AnyInvocable<void()> call) {
  const absl::MutexLock lock(&shared_->mu);
  if (!shared_->hung.empty()) return timed_out_;
  if (MonotonicNow() >= shared_->final_deadline) return absl::CancelledError("cancelled");
  Thread thread(Thread::kInheritedName, [shared = shared_, job = std::move(call)]() mutable {
    job();
    const absl::MutexLock returned(&shared->mu);
    shared->running.erase(std::this_thread::get_id());
    shared->hung.erase(std::this_thread::get_id());
    shared->changed.SignalAll();
  });
  shared_->running.insert(thread.id());
  const MonotonicTime deadline = MonotonicNow() + timeout_;
  for (bool late = false; shared_->running.contains(thread.id());) {
    if (late) {
      shared_->hung.insert(thread.id());
      thread.Detach();
      return timed_out_;
    }
    late = shared_->changed.WaitWithTimeout(&shared_->mu,
                                            TimeUntil(std::min(deadline, shared_->final_deadline)));
  }
  thread.Stop();
  return absl::OkStatus();
}

}  // namespace cairn::kv::recovery
