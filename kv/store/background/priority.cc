#include "kv/store/background/priority.h"

#include <pthread.h>
#include <sys/resource.h>
#include <unistd.h>

#include <atomic>
#include <ctime>
#include <utility>

#include "kv/store/background/write_delay.h"

namespace cairn::kv {
namespace {

using Clock = std::chrono::steady_clock;

constexpr int kNiceIncrement = 6;  // About a quarter of a request thread's share of a busy core.
constexpr std::chrono::milliseconds kTargetWriteDelay{20};
// A report expires, because the applier may be idle or waiting for the paused work.
constexpr std::chrono::milliseconds kReportLifetime{50};
constexpr std::chrono::milliseconds kPauseStep{10};
constexpr int kMaxPauseSteps = 10;
constexpr std::chrono::milliseconds kCpuBetweenPauses{2};

// For the whole process, as RocksDB's threads are.
std::atomic<Clock::time_point> writes_queue_until;

thread_local BackgroundThread* t_background_thread = nullptr;
thread_local const std::function<bool()>* t_is_urgent = nullptr;  // Null unless the work may pause.

bool WritesQueue() { return Clock::now() < writes_queue_until.load(std::memory_order_relaxed); }

std::chrono::nanoseconds CpuTimeOfThisThread() {
  timespec time{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

// On Linux these calls concern one thread. If they fail, the priority stays as it is.
void UseBackgroundPriority() {
  ::setpriority(PRIO_PROCESS, 0, ::getpriority(PRIO_PROCESS, static_cast<id_t>(::getpid())) + kNiceIncrement);
}

}  // namespace

void ReportAppliedWrite(std::chrono::milliseconds proposed) {
  thread_local WriteDelay delay;
  const Clock::time_point now = Clock::now();
  if (delay.Observe(proposed, std::chrono::floor<WriteDelay::Duration>(now.time_since_epoch())) >
      kTargetWriteDelay)
    writes_queue_until.store(now + kReportLifetime, std::memory_order_relaxed);
}

void PauseWhileWritesQueue(absl::FunctionRef<bool()> is_urgent) {
  thread_local std::chrono::nanoseconds next_pause{0};
  if (!WritesQueue() || CpuTimeOfThisThread() < next_pause) return;
  for (int step = 0; step < kMaxPauseSteps && WritesQueue() && !is_urgent(); ++step)
    std::this_thread::sleep_for(kPauseStep);
  next_pause = CpuTimeOfThisThread() + kCpuBetweenPauses;
}

BackgroundThread::BackgroundThread(std::function<bool()> is_urgent)
    : is_urgent_(std::move(is_urgent)), thread_([this] { Loop(); }) {
  pthread_setname_np(thread_.native_handle(), "cairn-store-low");
  t_background_thread = this;
}

BackgroundThread::~BackgroundThread() {
  t_background_thread = nullptr;
  {
    const absl::MutexLock lock(&mu_);
    stopping_ = true;
    changed_.SignalAll();
  }
  thread_.join();
}

void BackgroundThread::Run(absl::FunctionRef<void()> work, bool may_pause) {
  BackgroundThread* const self = t_background_thread;
  if (self == nullptr) return work();
  const absl::MutexLock lock(&self->mu_);
  self->work_ = &work;
  self->may_pause_ = may_pause;
  self->changed_.SignalAll();
  while (self->work_ != nullptr) self->changed_.Wait(&self->mu_);
}

void BackgroundThread::MaybePause() {
  if (t_is_urgent != nullptr) PauseWhileWritesQueue(*t_is_urgent);
}

void BackgroundThread::Loop() {
  UseBackgroundPriority();
  const absl::MutexLock lock(&mu_);
  while (!stopping_) {
    t_is_urgent = may_pause_ ? &is_urgent_ : nullptr;
    if (work_ != nullptr) (*work_)();
    work_ = nullptr;
    changed_.SignalAll();
    changed_.Wait(&mu_);
  }
}

}  // namespace cairn::kv
