#pragma once

#include <absl/synchronization/mutex.h>

#include <chrono>

#include "raft/base/types.h"

namespace cairn::kv::api {

// Tells from successive linearizable reads whether an entry was committed recently, so that the applied
// cluster time is current. Thread-safe.
class ClockFreshness {
 public:
  explicit ClockFreshness(std::chrono::milliseconds max_age) : max_age_(max_age) {}

  // `applied` was read after a barrier that began at `began`.
  bool IsFresh(std::chrono::steady_clock::time_point began, raft::Index applied) {
    const absl::MutexLock lock(&mu_);
    if (began - began_ < max_age_) return applied > applied_;
    began_ = began;
    applied_ = applied;
    return false;
  }

 private:
  const std::chrono::milliseconds max_age_;
  absl::Mutex mu_;
  std::chrono::steady_clock::time_point began_ ABSL_GUARDED_BY(mu_);
  raft::Index applied_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::kv::api
