#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <chrono>
#include <memory>
#include <string>

#include "raft/replica/runtime/node_clock.h"

namespace cairn::node {

// FOR TESTS ONLY: a clock that jumps ahead and runs fast or slow, as a file says. No production needs it, and
// whoever sets it is told so at the start.
//
// The file holds two numbers: by how many milliseconds the clock has jumped ahead in all, and how fast it
// runs, 1000 being its true pace. It is read again every few milliseconds; while there is none the clock runs
// true. The clock never goes back. Thread-safe.
class TestClock final : public raft::NodeClock {
 public:
  // `machine`: the true one.
  TestClock(std::string path, std::shared_ptr<const raft::NodeClock> machine);

  Time Now() const override ABSL_LOCKS_EXCLUDED(mu_);
  Time OnMachine(Time time) const override ABSL_LOCKS_EXCLUDED(mu_);

 private:
  // What it showed when the machine's showed what, and how it goes on from there.
  struct Course {
    Time at;
    Time shows;
    std::chrono::milliseconds ahead{0};
    int per_mille = 1000;

    Time At(Time machine) const { return shows + (machine - at) / 1000 * per_mille; }
  };

  void Follow(Time machine) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const std::string path_;
  const std::shared_ptr<const raft::NodeClock> machine_;
  mutable absl::Mutex mu_;
  mutable Course course_ ABSL_GUARDED_BY(mu_);
  mutable Time read_at_ ABSL_GUARDED_BY(mu_);
};

// The machine's, unless the environment variable CAIRN_TEST_CLOCK names a file.
std::shared_ptr<const raft::NodeClock> ClockOfThisNode();

}  // namespace cairn::node
