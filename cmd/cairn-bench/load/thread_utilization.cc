#include "cmd/cairn-bench/load/thread_utilization.h"

#include <cstdint>
#include <ctime>
#include <fstream>

namespace cairn::bench {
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

}  // namespace cairn::bench
