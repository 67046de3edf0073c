#pragma once

#include <absl/synchronization/mutex.h>

#include <chrono>
#include <string>

#include "kv/etcd/takeover/local_cluster.h"
#include "kv/etcd/takeover/source.h"

namespace cairn::kv::etcd::takeover {

// Bounds the time for which a cut-over holds writes. Every member runs it, so it does not depend on a leader
// that hangs, changes or cannot reach etcd. Clocks decide nothing about safety: the log admits either the
// cancellation or the takeover, and the fence is removed only after the former. Thread-safe.
class FenceTimeout {
 public:
  FenceTimeout(LocalGroup& local, Source& source) : local_(local), source_(source) {}

  // Call about once a second. `trouble` is this member's latest error, or empty. REQUIRES: `state` holds
  // writes.
  absl::Status Step(const FollowState& state, const std::string& trouble);
  // How long `state` has held writes; zero while that is within the timeout.
  [[nodiscard]] std::chrono::seconds Overdue(const FollowState& state) const;

 private:
  LocalGroup& local_;
  Source& source_;
  mutable absl::Mutex mu_;
  std::uint64_t attempt_ ABSL_GUARDED_BY(mu_) = 0;
  std::chrono::steady_clock::time_point held_since_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::kv::etcd::takeover
