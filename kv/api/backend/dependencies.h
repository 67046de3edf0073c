#pragma once

#include <absl/functional/any_invocable.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "kv/api/access/access_control.h"
#include "kv/api/access/phase_table.h"
#include "kv/api/backend/upstream.h"
#include "kv/lease/lease_counts.h"
#include "kv/model/alarm.h"
#include "kv/model/cluster_version.h"
#include "kv/model/corruption_state.h"
#include "kv/model/follow.h"
#include "kv/model/member.h"
#include "kv/model/revision.h"
#include "kv/space/quota.h"
#include "kv/store/digest.h"
#include "kv/store/directory/store_directory.h"
#include "kv/store/reader.h"
#include "kv/store/response/response_memory.h"
#include "kv/watch/hub.h"
#include "raft/replica/group.h"
#include "raft/replica/metrics.h"
#include "raft/transport/stats.h"

namespace cairn::kv::tls {
class Source;
}

namespace cairn::kv {

class MemberChanges;
namespace trace {
class Tracer;
}

// The components that the API uses. All must outlive the ApiServer. The functions are called from any of its
// threads and must not block unless noted.
struct ApiDependencies {
  raft::Group& group;
  Reader& reader;
  Hub& hub;
  MemberIdentity identity;  // For response headers; raft_term() is called for each.
  std::function<std::shared_ptr<const Members>()> members;
  std::function<std::shared_ptr<const Alarms>()> alarms;
  // Calls back, on any thread, once this member has deleted the history up to a revision
  // (KvDatabase::WhenCompacted). Empty: a physical compaction does not wait.
  std::function<void(Revision, absl::AnyInvocable<void(absl::Status)>)> when_compacted;
  // The response budget, shared with the state machine. Null: the server has its own.
  ResponseMemory* response_memory = nullptr;
  MemberChanges* member_changes = nullptr;  // Null: membership changes are rejected.
  // The encoded initial membership, for joining members. Peer port only.
  std::function<std::string()> genesis = nullptr;
  std::function<bool()> is_learner = nullptr;  // Called for each RPC. Empty: not a learner.

  // The state digest after an entry (0: the latest), or nullopt if unknown (KvDatabase::DigestAt).
  std::function<std::optional<StateDigest>(raft::Index)> digest = {};
  const CorruptionState* corruption_state = nullptr;  // Null: the data is assumed intact.

  // Checkpoints the store for Maintenance.Snapshot. May block. Empty: backups are rejected.
  std::function<absl::StatusOr<std::unique_ptr<StoreImage>>()> make_image = {};
  // KvDatabase::Defragment(). May block. Empty: a no-op.
  std::function<absl::Status()> defragment = {};
  Quota* quota = nullptr;  // Null: no quota.

  // Free disk space for the store, in bytes. Empty: unknown.
  std::function<std::uint64_t()> disk_free = {};

  // For /metrics only, read once for each scrape. Empty or null: those metrics stay 0.
  const LeaseCounts* lease_counts = nullptr;
  const raft::ReplicaMetrics* replica_metrics = nullptr;
  std::function<raft::TransportStats()> transport_stats;
  std::function<std::vector<std::shared_ptr<tls::Source>>()> tls_sources = [] {
    return std::vector<std::shared_ptr<tls::Source>>();
  };

  trace::Tracer* tracer = nullptr;  // Null: no traces and no slow requests.
  api::AuthDependencies auth = {};
  std::function<ClusterVersion()> cluster_version = [] { return kFirstClusterVersion; };
  // OK if every member supports the version. May block. Empty: there is no other member.
  std::function<absl::Status(ClusterVersion)> check_members_support = nullptr;

  api::Upstream* upstream = nullptr;                  // Null without --follow-etcd.
  std::function<api::MemberPhase()> phase = nullptr;  // Null: kIndependent.
  std::function<FollowState()> follow_state = [] { return FollowState(); };
};

}  // namespace cairn::kv
