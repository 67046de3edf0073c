#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace cairn::jepsen {

// What a search may take. It asks now and then, and gives up when the answer is no.
class Budget {
 public:
  using Clock = std::chrono::steady_clock;

  Budget(Clock::time_point deadline, std::size_t bytes) : deadline_(deadline), bytes_(bytes) {}
  // The same, with less time.
  Budget Within(Clock::duration time) const {
    const Clock::time_point sooner = Clock::now() + time;
    return {sooner < deadline_ ? sooner : deadline_, bytes_};
  }

  // Cheap enough for every step: looks at the clock one time in a thousand. `used`: by the search.
  bool Exhausted(std::size_t used) {
    if (used > bytes_) out_of_ = "memory";
    if (++steps_ % 1024 == 0 && Clock::now() >= deadline_) out_of_ = "time";
    return out_of_ != nullptr;
  }
  bool OutOfTime() const { return Clock::now() >= deadline_; }
  // "time" or "memory"; null while there is enough.
  const char* out_of() const { return out_of_; }

 private:
  Clock::time_point deadline_;
  std::size_t bytes_;
  std::uint64_t steps_ = 0;
  const char* out_of_ = nullptr;
};

}  // namespace cairn::jepsen
