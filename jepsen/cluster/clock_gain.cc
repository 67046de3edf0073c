#include "jepsen/cluster/clock_gain.h"

#include <algorithm>

#include "raft/base/assert.h"

namespace cairn::jepsen {
namespace {

// A jump of any size advances cluster time by at most an election timeout beyond the applied entries
// (raft/replica/cluster_clock.h).
constexpr std::chrono::milliseconds kMaxJumpGain{1000};

}  // namespace

void ClockGain::Begin(int per_mille, Time now) {
  const absl::MutexLock lock(&mu_);
  CAIRN_ASSERT(!on_, "clock faults overlap");
  on_ = true;
  per_mille_ = per_mille;
  since_ = now;
}

void ClockGain::End(Time now) {
  const absl::MutexLock lock(&mu_);
  settled_ += ActiveFaultGain(now);
  on_ = false;
}

std::chrono::nanoseconds ClockGain::LowerBound() const {
  const absl::MutexLock lock(&mu_);
  return settled_;
}

std::chrono::nanoseconds ClockGain::UpperBound(Time now) const {
  const absl::MutexLock lock(&mu_);
  return settled_ + ActiveFaultGain(now);
}

std::chrono::nanoseconds ClockGain::ActiveFaultGain(Time now) const {
  if (!on_) return std::chrono::nanoseconds(0);
  // A slow clock does not undo earlier gains.
  return kMaxJumpGain + (now - since_) / 1000 * std::max(per_mille_ - 1000, 0);
}

}  // namespace cairn::jepsen
