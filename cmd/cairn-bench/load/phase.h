#pragma once

#include <absl/synchronization/notification.h>

#include <atomic>
#include <cstdint>

#include "cmd/cairn-bench/operation/operation.h"

namespace cairn::bench {

// The state of a run: warming up, measuring or stopping. Thread-safe.
class Phase {
 public:
  // Starts measuring. The phase stops after `total` requests; 0: no limit.
  void BeginMeasuring(std::int64_t total);
  // Ends the measurement at `end`. Requests due before then count, however late they are sent.
  void Stop(Clock::time_point end = Clock::now());

  bool stopping() const { return stopped_.HasBeenNotified(); }
  // Returns false if the phase has not stopped by `until`.
  bool WaitForStop(Clock::time_point until) const;

  enum class Admission { kRejected, kWarmingUp, kMeasured };
  // Classifies a request that is due at `time`. A measured one counts towards the total.
  Admission Admit(Clock::time_point time);

  bool measuring() const { return began_.load() != 0; }  // Stays true after Stop().
  // REQUIRES: measuring has begun.
  Clock::time_point began() const { return Clock::time_point(Clock::duration(began_.load())); }

  // The end of the measurement; time_point::max() while running, or if the total ended it.
  Clock::time_point end() const { return Clock::time_point(Clock::duration(end_.load())); }

  // Progress counters, updated by all threads.
  std::atomic<std::int64_t> succeeded = 0;
  std::atomic<std::int64_t> failed = 0;

 private:
  std::atomic<Clock::rep> began_ = 0;  // 0: not yet.
  std::atomic<Clock::rep> end_ = Clock::duration::max().count();
  std::atomic<bool> bounded_ = false;
  std::atomic<std::int64_t> left_ = 0;
  std::atomic<bool> stopping_ = false;  // Ensures a single Notify().
  absl::Notification stopped_;
};

}  // namespace cairn::bench
