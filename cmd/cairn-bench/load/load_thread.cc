#include "cmd/cairn-bench/load/load_thread.h"

#include <absl/time/time.h>

#include <cstdint>
#include <ctime>
#include <fstream>

namespace cairn::bench {

void Phase::BeginMeasuring(std::int64_t total) {
  left_ = total;
  bounded_ = total > 0;
  began_ = Clock::now().time_since_epoch().count();  // Stored last: it publishes the fields above.
}

void Phase::Stop(Clock::time_point end) {
  if (stopping_.exchange(true)) return;
  end_ = end.time_since_epoch().count();
  stopped_.Notify();
}

bool Phase::WaitForStop(Clock::time_point until) const {
  const Clock::duration left = until - Clock::now();
  if (left <= Clock::duration::zero()) return stopping();
  return stopped_.WaitForNotificationWithTimeout(absl::FromChrono(left));
}

Phase::Admission Phase::Admit(Clock::time_point time) {
  if (time >= end()) return Admission::kRejected;
  const Clock::rep began = began_.load(std::memory_order_acquire);
  if (began == 0 || time.time_since_epoch().count() < began) return Admission::kWarmingUp;
  if (!bounded_.load(std::memory_order_relaxed)) return Admission::kMeasured;
  if (left_.fetch_sub(1, std::memory_order_relaxed) > 0) return Admission::kMeasured;
  Stop(Clock::time_point::max());
  return Admission::kRejected;
}

namespace {

// Cumulative since the thread started.
std::chrono::nanoseconds BusyTimeOfThisThread() {
  timespec computed{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &computed);
  std::int64_t ran = 0;
  std::int64_t waited = 0;  // Run queue time; stays 0 if the kernel does not track it.
  std::ifstream("/proc/thread-self/schedstat") >> ran >> waited;
  return std::chrono::seconds(computed.tv_sec) + std::chrono::nanoseconds(computed.tv_nsec + waited);
}

}  // namespace

void ThreadUtilization::Begin() {
  began_ = Clock::now();
  busy_ = BusyTimeOfThisThread();
}

void ThreadUtilization::End() {
  if (!began()) return;
  const std::chrono::duration<double> time = Clock::now() - began_;
  const std::chrono::duration<double> busy = BusyTimeOfThisThread() - busy_;
  value_ = time.count() > 0 ? busy / time : 0;
}

void LoadThread::RecordSuccesses(Clock::time_point from, Clock::time_point to, std::int64_t count,
                                 bool found) {
  if (!busy_.began()) busy_.Begin();
  for (std::int64_t i = 0; i < count; ++i) {
    stats_.RecordSuccess(from - phase_.began(), to - from, found);
    if (to >= phase_.end()) stats_.RecordLate();
  }
  phase_.succeeded.fetch_add(count, std::memory_order_relaxed);
}

void LoadThread::RecordFailure(Clock::time_point from, Clock::time_point to, const std::string& text) {
  if (!busy_.began()) busy_.Begin();
  stats_.RecordFailure(from - phase_.began(), to - from, text);
  phase_.failed.fetch_add(1, std::memory_order_relaxed);
}

void LoadThread::RecordUnsent(Clock::time_point from, Clock::time_point to) {
  stats_.RecordUnsent(from - phase_.began(), to - from);
  phase_.failed.fetch_add(1, std::memory_order_relaxed);
}

}  // namespace cairn::bench
