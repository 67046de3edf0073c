#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <chrono>
#include <memory>
#include <string>

#include "raft/replica/runtime/node_clock.h"

namespace cairn::kv::node {

// FOR TESTS ONLY: a clock whose jumps and rate are controlled by a file. Using it logs a warning at start.
//
// The file holds two numbers: the sum of all forward jumps in milliseconds, and the rate, where 1000 is real
// time. It is reread every few milliseconds; until it exists, the clock follows real time. The clock is
// monotonic. Thread-safe.
class TestClock final : public raft::NodeClock {
 public:
  // `machine` is the real clock.
  TestClock(std::string path, std::shared_ptr<const raft::NodeClock> machine);

  Time Now() const override ABSL_LOCKS_EXCLUDED(mu_);
  Time ToMachineTime(Time time) const override ABSL_LOCKS_EXCLUDED(mu_);

 private:
  // A linear mapping from machine time to this clock's time.
  struct Mapping {
    Time at;
    Time reading;
    std::chrono::milliseconds ahead{0};
    int per_mille = 1000;

    Time At(Time machine) const { return reading + (machine - at) / 1000 * per_mille; }
  };

  void ReloadFile(Time machine) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const std::string path_;
  const std::shared_ptr<const raft::NodeClock> machine_;
  mutable absl::Mutex mu_;
  mutable Mapping mapping_ ABSL_GUARDED_BY(mu_);
  mutable Time read_at_ ABSL_GUARDED_BY(mu_);
};

// Returns the machine's clock, or a TestClock if the environment variable CAIRN_TEST_CLOCK names a file.
std::shared_ptr<const raft::NodeClock> ClockFromEnvironment();

}  // namespace cairn::kv::node
