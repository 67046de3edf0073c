#pragma once

#include <absl/synchronization/mutex.h>

#include <chrono>
#include <string>

#include "kv/feature/etcd/takeover/auth_mirror.h"
#include "kv/feature/etcd/takeover/local_cluster.h"
#include "kv/feature/etcd/takeover/renewal_check.h"
#include "kv/feature/etcd/takeover/source.h"
#include "kv/feature/etcd/takeover/source_snapshot.h"

namespace cairn::kv::etcd::takeover {

// Takes a cut-over through its phases, on the leader. Every step can be repeated, by any leader. One thread.
class Cutover {
 public:
  Cutover(LocalGroup& local, Source& source, AuthMirror& auth, RenewalCheck& renewals, Scratch scratch)
      : local_(local), source_(source), auth_(auth), renewals_(renewals), scratch_(std::move(scratch)) {}

  // Continues a cut-over, if one is running, until it ends or a step must be retried.
  absl::Status Run();

 private:
  absl::Status RunPhase(const FollowState& state);
  bool HasFailedTooLong(const FollowState& state);  // Counts one more failure.
  absl::Status Verify(FollowState state);
  absl::StatusOr<auth::State> CompareWithSnapshot(const FollowState& state);
  absl::Status Fence(FollowState state);
  absl::Status Finish(FollowState state);
  // Returns what etcd accepted while its fence was lifted; empty if nothing.
  std::string RestoreFence(const FollowState& state);
  absl::Status CatchUp(Revision revision, const FollowState& state);
  absl::Status CheckAuthUnchanged(const FollowState& state);

  LocalGroup& local_;
  Source& source_;
  AuthMirror& auth_;
  RenewalCheck& renewals_;
  const Scratch scratch_;
  std::uint64_t failing_version_ = 0;  // The state that the next two are about.
  int failures_ = 0;
  std::chrono::steady_clock::time_point failing_since_;
};

// Cancels the cut-over that is running in `state`, if it still can be.
absl::Status CancelCutover(LocalGroup& local, FollowState state, std::string reason);

// Compacts the store as far as etcd has.
absl::Status MirrorCompaction(LocalGroup& local, Source& source, Revision up_to);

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
