#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/status/status.h>
#include <absl/synchronization/mutex.h>

#include <chrono>
#include <string>

namespace cairn::jepsen {

// Makes a member's clock jump or drift, through a file that cairnd polls (cmd/cairnd/test_clock.h). Other
// servers ignore it. Main thread only.
class ClockFile {
 public:
  explicit ClockFile(std::string path) : path_(std::move(path)) {}

  // The NAME=value entry for the server's environment.
  std::string variable() const { return "CAIRN_TEST_CLOCK=" + path_; }

  // The clock jumps ahead.
  absl::Status Jump(std::chrono::milliseconds by);
  // Sets the clock's speed; 1000 is real time.
  absl::Status SetRate(int per_mille);
  bool is_slow() const { return per_mille_ < 1000; }

 private:
  absl::Status Write() const;

  const std::string path_;
  std::chrono::milliseconds ahead_{0};  // Sum of all jumps.
  int per_mille_ = 1000;
};

// Bounds how far clock faults have moved cluster time ahead of real time, and so how early a lease may
// expire. Sums the faults of all members, whether or not they were leader. Thread-safe.
class ClockGain {
 public:
  using Time = std::chrono::steady_clock::time_point;

  // Starts a clock fault: a jump, or a drift at `per_mille` of real time. REQUIRES: none is active.
  void Begin(int per_mille, Time now) ABSL_LOCKS_EXCLUDED(mu_);
  // Ends the fault, once the member's clock runs at the normal rate again.
  void End(Time now) ABSL_LOCKS_EXCLUDED(mu_);

  // LowerBound() counts only the faults that have ended; UpperBound() adds the active one.
  std::chrono::nanoseconds LowerBound() const ABSL_LOCKS_EXCLUDED(mu_);
  std::chrono::nanoseconds UpperBound(Time now) const ABSL_LOCKS_EXCLUDED(mu_);

 private:
  std::chrono::nanoseconds ActiveFaultGain(Time now) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  mutable absl::Mutex mu_;
  std::chrono::nanoseconds settled_ ABSL_GUARDED_BY(mu_){0};
  bool on_ ABSL_GUARDED_BY(mu_) = false;
  int per_mille_ ABSL_GUARDED_BY(mu_) = 1000;
  Time since_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::jepsen
