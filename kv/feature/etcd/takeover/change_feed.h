#pragma once

#include "cairn/command.pb.h"
#include "etcd/rpc.pb.h"
#include "kv/feature/etcd/format/etcd_snapshot.h"
#include "kv/feature/etcd/takeover/auth_mirror.h"
#include "kv/feature/etcd/takeover/local_cluster.h"
#include "kv/feature/etcd/takeover/member_check.h"
#include "kv/feature/etcd/takeover/source_watch.h"

namespace cairn::kv::etcd::takeover {

// Turns etcd's records into commands of whole revisions, and proposes them. Unusable after an error. One
// thread.
class ChangeBatcher {
 public:
  // Continues at the store's revision. `load_version` is as in v1::SourceChanges. `compacted` is given for a
  // snapshot: up to it, the records are not etcd's whole history.
  ChangeBatcher(LocalGroup& local, std::uint64_t load_version,
                std::optional<Revision> compacted = std::nullopt);

  // Ignores records up to proposed(). REQUIRES: revisions do not decrease.
  absl::Status Add(const KeyValueView& record);
  // Adds a watch's response, or a fragment of one. OutOfRange, as for a compacted watch, if a revision is
  // missing or takes more than `max_revision_bytes` of memory.
  absl::Status AddEvents(const etcdserverpb::WatchResponse& response,
                         std::size_t max_revision_bytes = 256 << 20);
  // The last revision of which AddEvents() has had all events.
  [[nodiscard]] Revision complete() const { return complete_; }
  [[nodiscard]] bool awaits_fragment() const { return complete_ < last_; }

  // Proposes what was added. REQUIRES: that includes all records up to `through`.
  absl::Status Flush(Revision through);
  absl::Status Drain() { return window_.Drain(); }

  [[nodiscard]] Revision proposed() const { return Revision{batch_.after()}; }

 private:
  absl::Status ProposeThrough(Revision through);

  ProposalWindow window_;
  const Revision start_;
  const Revision compacted_;
  Revision last_ = start_;
  Revision complete_ = start_;
  std::size_t revision_bytes_ = 0;  // Of the events of `last_`.
  v1::SourceChanges batch_;
  std::size_t bytes_ = 0;
};

// Brings the store from any earlier revision to that of the snapshot. REQUIRES: the phase is kLoading.
absl::Status LoadKeys(LocalGroup& local, std::uint64_t load_version, Snapshot& snapshot,
                      const Progress& progress);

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
