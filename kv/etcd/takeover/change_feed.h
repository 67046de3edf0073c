#pragma once

#include "kv/etcd/takeover/auth_mirror.h"
#include "kv/etcd/takeover/change_batcher.h"
#include "kv/etcd/takeover/member_check.h"
#include "kv/etcd/takeover/source_watch.h"

namespace cairn::kv::etcd::takeover {

// Copies etcd's keys into the Raft log: from a snapshot first, and then from a watch. One thread.
class ChangeFeed {
 public:
  ChangeFeed(LocalGroup& local, Source& source, AuthMirror& auth, Scratch scratch)
      : local_(local), source_(source), auth_(auth), scratch_(std::move(scratch)) {}

  // Runs on the leader until an error or the cut-over. The next call continues from the replicated state.
  absl::Status Run();

 private:
  absl::Status Begin();
  absl::Status Load(SourceWatch& watch);
  absl::StatusOr<FollowState> LoadOnce(Snapshot& snapshot, const Progress& progress);
  absl::Status Follow(SourceWatch& watch);
  absl::Status Reload(const absl::Status& cause);
  // etcd's revision. Ends the migration for good if it is below this store's.
  absl::StatusOr<Revision> CheckedSourceRevision();
  absl::Status EndDiverged(FollowState state, std::string_view cause);

  LocalGroup& local_;
  Source& source_;
  AuthMirror& auth_;
  const Scratch scratch_;
  RetriedMemberCheck members_;
  int stalls_ = 0;  // Watches in a row that delivered nothing although etcd had changes.
};

}  // namespace cairn::kv::etcd::takeover
