// Makes every timed wait of Abseil follow the monotonic clock.
//
// Abseil hands the kernel a wall-clock deadline, so setting the clock back prolongs each wait in progress by
// as much. That includes the wait of gRPC's timer thread, and with it every deadline, keepalive and
// reconnect. Abseil lets a program replace its per-thread semaphore by defining the two functions below.
#include <absl/base/internal/thread_identity.h>
#include <absl/synchronization/internal/per_thread_sem.h>
#include <absl/synchronization/internal/waiter.h>
#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstdint>

namespace {

using absl::base_internal::ThreadIdentity;
using absl::synchronization_internal::KernelTimeout;
using Count = std::atomic<std::int32_t>;

// Abseil still initializes the semaphore. In this mode it is one futex word that starts at zero.
static_assert(ABSL_WAITER_MODE == ABSL_WAITER_MODE_FUTEX);
Count& CountOf(ThreadIdentity* identity) { return *reinterpret_cast<Count*>(identity->waiter_state.data); }

timespec MonotonicDeadline(KernelTimeout timeout) {
  // A wait that is woken in vain continues with the same deadline, and the clock may have been set meanwhile.
  thread_local absl::Time last_wall = absl::InfinitePast();
  thread_local absl::Duration last_monotonic;
  const absl::Time wall = absl::TimeFromTimespec(timeout.MakeAbsTimespec());
  if (wall != last_wall) {
    last_wall = wall;
    // absl::Now() extrapolates, and misses a step for up to two seconds.
    const absl::Duration left = wall - absl::FromChrono(std::chrono::system_clock::now());
    last_monotonic = absl::FromChrono(std::chrono::steady_clock::now().time_since_epoch()) +
                     std::max(left, absl::ZeroDuration());
  }
  return absl::ToTimespec(last_monotonic);
}

}  // namespace

extern "C" {

void ABSL_INTERNAL_C_SYMBOL(AbslInternalPerThreadSemPost)(ThreadIdentity* identity) {
  Count& count = CountOf(identity);
  if (count.fetch_add(1, std::memory_order_release) == 0) ::syscall(SYS_futex, &count, FUTEX_WAKE_PRIVATE, 1);
}

bool ABSL_INTERNAL_C_SYMBOL(AbslInternalPerThreadSemWait)(KernelTimeout t) {
  Count& count = CountOf(absl::synchronization_internal::GetOrCreateCurrentThreadIdentity());
  const timespec deadline = t.has_timeout() ? MonotonicDeadline(t) : timespec{};
  // Only this thread decrements.
  while (count.load(std::memory_order_acquire) == 0) {
    const auto result = ::syscall(SYS_futex, &count, FUTEX_WAIT_BITSET_PRIVATE, 0,
                                  t.has_timeout() ? &deadline : nullptr, nullptr, FUTEX_BITSET_MATCH_ANY);
    if (result != 0 && errno == ETIMEDOUT) return false;
  }
  count.fetch_sub(1, std::memory_order_acquire);
  return true;
}

}  // extern "C"
