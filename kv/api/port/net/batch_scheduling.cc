#include "kv/api/port/net/batch_scheduling.h"

#include <sched.h>
#include <unistd.h>

#include <atomic>

namespace cairn::kv::api {
namespace {

std::atomic<BatchScheduling::Clock::time_point> g_loaded_until;

bool SetThreadPolicy(int policy) {
  const sched_param no_priority{};
  return ::sched_setscheduler(0, policy, &no_priority) == 0;
}

}  // namespace

void BatchScheduling::ReportInFlight(std::size_t requests, Clock::time_point now) {
  // Few stores, since every network thread reads this cache line.
  if (requests >= kMinInFlight && g_loaded_until.load(std::memory_order_relaxed) < now + kLinger / 2)
    g_loaded_until.store(now + kLinger, std::memory_order_relaxed);
}

void BatchScheduling::ResetThread() {
  if (::sched_getscheduler(0) == SCHED_BATCH && ::sched_getscheduler(::getpid()) == SCHED_OTHER)
    SetThreadPolicy(SCHED_OTHER);
}

BatchScheduling::BatchScheduling() : enabled_(::sched_getscheduler(0) == SCHED_OTHER) {}

void BatchScheduling::Update(Clock::time_point now) {
  const bool loaded = now < g_loaded_until.load(std::memory_order_relaxed);
  if (!enabled_ || loaded == batch_) return;
  batch_ = loaded;
  enabled_ = SetThreadPolicy(loaded ? SCHED_BATCH : SCHED_OTHER);
}

}  // namespace cairn::kv::api
