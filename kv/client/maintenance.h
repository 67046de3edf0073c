#pragma once

#include "kv/client/call.h"
#include "kv/client/snapshot.h"

namespace cairn::kv::client {

// What is asked of one node: its state, its hash, the leadership it holds; and the alarms of them all.
// Thread-safe.
class Maintenance {
 public:
  explicit Maintenance(Caller& caller) : caller_(caller) {}  // `caller` must outlive it.

  absl::StatusOr<pb::StatusResponse> Status(std::size_t endpoint, const CallOptions& options = {});
  // Unimplemented on etcd, and on releases of cairn without a cluster version.
  absl::StatusOr<v1::VersionResponse> Version(std::size_t endpoint, const CallOptions& options = {});
  // Of the history up to `revision`; 0: all of it.
  absl::StatusOr<pb::HashKVResponse> HashKv(std::size_t endpoint, std::int64_t revision,
                                            const CallOptions& options = {});
  // Of the state after the entry `index`; 0: the last one applied there.
  absl::StatusOr<v1::DigestResponse> Digest(std::size_t endpoint, std::uint64_t index,
                                            const CallOptions& options = {});
  // The endpoint must be the leader's.
  absl::StatusOr<pb::MoveLeaderResponse> MoveLeader(std::size_t endpoint, std::uint64_t target,
                                                    const CallOptions& options = {});
  // Of the node's files. The answer comes when it is done.
  absl::StatusOr<pb::DefragmentResponse> Defragment(std::size_t endpoint, const CallOptions& options = {});
  // A backup of the node's state: `take` gets all its parts in order, and ends it with an error. The time in
  // `options` is that for which the node may say nothing, not that of the whole. Asked once.
  absl::Status Snapshot(std::size_t endpoint, const CallOptions& options, TakeSnapshotPart take);
  // All that are on, of any node.
  absl::StatusOr<pb::AlarmResponse> Alarms(const CallOptions& options = {});
  // Turns one off; the answer holds it if it was on.
  absl::StatusOr<pb::AlarmResponse> Disarm(const pb::AlarmMember& alarm, const CallOptions& options = {});
  // OK if the node can answer a linearizable read, which takes a leader and a majority.
  absl::Status Health(std::size_t endpoint, const CallOptions& options = {});

 private:
  Caller& caller_;
};

}  // namespace cairn::kv::client
