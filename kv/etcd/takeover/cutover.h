#pragma once

#include <chrono>

#include "kv/etcd/takeover/auth_mirror.h"
#include "kv/etcd/takeover/scratch.h"

namespace cairn::kv::etcd::takeover {

// Takes a cut-over through its phases, on the leader. Every step can be repeated, by any leader. One thread.
class Cutover {
 public:
  Cutover(LocalGroup& local, Source& source, AuthMirror& auth, Scratch scratch)
      : local_(local), source_(source), auth_(auth), scratch_(std::move(scratch)) {}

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
  const Scratch scratch_;
  std::uint64_t failing_version_ = 0;  // The state that the next two are about.
  int failures_ = 0;
  std::chrono::steady_clock::time_point failing_since_;
};

// Cancels the cut-over that is running in `state`, if it still can be.
absl::Status CancelCutover(LocalGroup& local, FollowState state, std::string reason);

// Compacts the store as far as etcd has.
absl::Status MirrorCompaction(LocalGroup& local, Source& source, Revision up_to);

}  // namespace cairn::kv::etcd::takeover
