#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace cairn::jepsen {

// The time and memory limits of a search, which polls Exhausted().
class Budget {
 public:
  using Clock = std::chrono::steady_clock;

  Budget(Clock::time_point deadline, std::size_t bytes) : deadline_(deadline), bytes_(bytes) {}
  // A copy that expires after `time` at the latest.
  Budget Within(Clock::duration time) const {
    const Clock::time_point sooner = Clock::now() + time;
    return {sooner < deadline_ ? sooner : deadline_, bytes_};
  }

  // `used` is the search's memory in bytes. Cheap enough for every step: reads the clock once in 1024 calls.
  bool Exhausted(std::size_t used) {
    if (used > bytes_) exhausted_resource_ = "memory";
    if (++steps_ % 1024 == 0 && Clock::now() >= deadline_) exhausted_resource_ = "time";
    return exhausted_resource_ != nullptr;
  }
  bool OutOfTime() const { return Clock::now() >= deadline_; }
  // "time" or "memory"; null until exhausted.
  const char* exhausted_resource() const { return exhausted_resource_; }

 private:
  Clock::time_point deadline_;
  std::size_t bytes_;
  std::uint64_t steps_ = 0;
  const char* exhausted_resource_ = nullptr;
};

}  // namespace cairn::jepsen
