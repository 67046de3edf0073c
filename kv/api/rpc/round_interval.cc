#include "kv/api/rpc/round_interval.h"

#include <cstdint>
#include <fstream>
#include <utility>

namespace cairn::kv::api {

std::chrono::nanoseconds RunQueueDelay() {
  std::int64_t running = 0;
  std::int64_t waiting = 0;
  std::ifstream("/proc/thread-self/schedstat") >> running >> waiting;
  return std::chrono::nanoseconds(waiting);
}

void RoundInterval::Update(Duration period) {
  const bool loaded = peak_ >= kMinInFlight;
  const auto peak = static_cast<std::int64_t>(std::exchange(peak_, 0));
  const auto calls = static_cast<std::int64_t>(std::exchange(calls_, 0));
  const Duration before = std::exchange(last_delay_, loaded ? run_queue_delay_() : Duration(0));
  const bool cores_are_busy = before > Duration(0) && last_delay_ - before >= period / 20;
  // A third of the time between a client's requests, which Little's law gives.
  interval_ = cores_are_busy ? std::min<Duration>(kMax, period * peak / calls / 3) : Duration(0);
}

}  // namespace cairn::kv::api
