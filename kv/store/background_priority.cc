#include "kv/store/background_priority.h"

#include <pthread.h>
#include <sys/resource.h>
#include <unistd.h>

namespace cairn::kv {
namespace {

constexpr int kNiceIncrement = 6;

thread_local BackgroundThread* t_background_thread = nullptr;

}  // namespace

// On Linux these calls concern one thread. If they fail, the priority stays as it is.
void UseBackgroundPriority() {
  ::setpriority(PRIO_PROCESS, 0, ::getpriority(PRIO_PROCESS, static_cast<id_t>(::getpid())) + kNiceIncrement);
}

BackgroundThread::BackgroundThread() : thread_([this] { Loop(); }) {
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

void BackgroundThread::Run(absl::FunctionRef<void()> work) {
  BackgroundThread* const self = t_background_thread;
  if (self == nullptr) return work();
  const absl::MutexLock lock(&self->mu_);
  self->work_ = &work;
  self->changed_.SignalAll();
  while (self->work_ != nullptr) self->changed_.Wait(&self->mu_);
}

void BackgroundThread::Loop() {
  UseBackgroundPriority();
  const absl::MutexLock lock(&mu_);
  while (!stopping_) {
    if (work_ != nullptr) (*work_)();
    work_ = nullptr;
    changed_.SignalAll();
    changed_.Wait(&mu_);
  }
}

}  // namespace cairn::kv
