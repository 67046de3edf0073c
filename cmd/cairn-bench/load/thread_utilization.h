#pragma once

#include <chrono>

#include "cmd/cairn-bench/operation/operation.h"

namespace cairn::bench {

// Measures the fraction of time that a thread is running or runnable. Only that thread calls Begin() and
// End().
class ThreadUtilization {
 public:
  void Begin();
  void End();
  bool began() const { return began_ != Clock::time_point(); }

  // From 0 to 1; 0 before End().
  double value() const { return value_; }

 private:
  Clock::time_point began_;
  std::chrono::nanoseconds busy_{0};  // Busy time at Begin().
  double value_ = 0;
};

}  // namespace cairn::bench
