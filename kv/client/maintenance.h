#pragma once

#include "kv/client/call.h"
#include "kv/client/snapshot.h"

namespace cairn::kv::client {

// The Maintenance service: operations on one member, and the cluster's alarms. Thread-safe.
class Maintenance {
 public:
  explicit Maintenance(Caller& caller) : caller_(caller) {}  // `caller` must outlive it.

  absl::StatusOr<pb::StatusResponse> Status(std::size_t endpoint, const CallOptions& options = {});
  // Unimplemented on etcd.
  absl::StatusOr<v1::VersionResponse> Version(std::size_t endpoint, const CallOptions& options = {});
  // Hashes the history up to `revision`; 0 means all of it.
  absl::StatusOr<pb::HashKVResponse> HashKv(std::size_t endpoint, std::int64_t revision,
                                            const CallOptions& options = {});
  // Returns the state digest after entry `index`; 0 means the member's last applied entry.
  absl::StatusOr<v1::DigestResponse> Digest(std::size_t endpoint, std::uint64_t index,
                                            const CallOptions& options = {});
  // The endpoint must be the leader's.
  absl::StatusOr<pb::MoveLeaderResponse> MoveLeader(std::size_t endpoint, std::uint64_t target,
                                                    const CallOptions& options = {});
  // Blocks until the member's files are defragmented.
  absl::StatusOr<pb::DefragmentResponse> Defragment(std::size_t endpoint, const CallOptions& options = {});
  // Streams a backup of the member's state to `take`, whose error ends it. The timeout applies to each part.
  // Not retried.
  absl::Status Snapshot(std::size_t endpoint, const CallOptions& options, TakeSnapshotPart take);
  // Lists the active alarms of all members.
  absl::StatusOr<pb::AlarmResponse> Alarms(const CallOptions& options = {});
  // Clears an alarm. The response includes it if it was active.
  absl::StatusOr<pb::AlarmResponse> Disarm(const pb::AlarmMember& alarm, const CallOptions& options = {});
  // OK if the member can serve a linearizable read, which requires a leader and a quorum.
  absl::Status Health(std::size_t endpoint, const CallOptions& options = {});

 private:
  Caller& caller_;
};

}  // namespace cairn::kv::client
