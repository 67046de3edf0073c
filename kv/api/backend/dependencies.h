#pragma once

#include <absl/functional/any_invocable.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/api/access/access_control.h"
#include "kv/api/backend/backup_stream.h"
#include "kv/lease/lease_state.h"
#include "kv/model/alarm.h"
#include "kv/model/cluster_version.h"
#include "kv/model/member.h"
#include "kv/model/member_health.h"
#include "kv/model/prefix_quota.h"
#include "kv/model/revision.h"
#include "kv/space/backend_quota.h"
#include "kv/space/space_account.h"
#include "kv/store/digest.h"
#include "kv/store/reader.h"
#include "kv/store/response/response_memory.h"
#include "kv/watch/hub.h"
#include "raft/replica/group.h"
#include "raft/replica/metrics.h"
#include "raft/transport/stats.h"

namespace cairn::kv::tls {
class CredentialsSource;
}

namespace cairn::kv {

class MemberChanges;
namespace api {
class WritePolicy;
}
namespace trace {
class Tracer;
}

// For the Cluster service and the peer port.
struct ClusterDependencies {
  MemberChanges* changes = nullptr;                // Null: membership changes are rejected.
  std::function<std::string()> genesis = nullptr;  // The encoded initial membership, for joining members.
  std::function<bool()> is_learner = nullptr;      // Called for each RPC. Empty: not a learner.
  std::function<ClusterVersion()> version = [] { return kSupportedClusterVersion; };
  bool self_managed = false;
  absl::Status allows_auth = {};  // Why authentication must not be enabled.
  // See StartGate::Confirm. Empty: the member serves from its start.
  std::function<void(raft::ReadDone)> confirm_start = nullptr;
};

// For the Maintenance service and compactions.
struct MaintenanceDependencies {
  // KvDatabase::WhenCompacted(). Empty: a physical compaction does not wait.
  std::function<void(Revision, absl::AnyInvocable<void(absl::Status)>)> when_compacted = {};
  // The state digest after an entry (0: the latest), or nullopt if unknown (KvDatabase::DigestAt).
  std::function<std::optional<StateDigest>(raft::Index)> digest = {};
  std::function<bool()> is_unconfirmed_copy = [] { return false; };  // As in KvDatabase.
  // Checkpoints the store. May block. Empty: backups are rejected.
  std::function<absl::StatusOr<std::unique_ptr<BackupStream>>(SnapshotFormat, const BackupOrigin&)>
      open_snapshot = {};
  std::function<absl::Status()> defragment = {};  // May block. Empty: a no-op.
  std::function<std::uint64_t()> disk_free = {};  // In bytes. Empty: unknown.
  std::function<bool()> archive_pins_history = [] { return false; };
};

// For /metrics and the diagnosis. Empty or null: those figures stay 0.
struct MetricsDependencies {
  const LeaseCounts* lease_counts = nullptr;
  const raft::ReplicaMetrics* replica = nullptr;
  std::function<raft::TransportStats()> transport = {};
  std::function<std::vector<std::shared_ptr<tls::CredentialsSource>>()> tls_sources = [] {
    return std::vector<std::shared_ptr<tls::CredentialsSource>>();
  };
};

// What all calls use, then a group for each service. All must outlive the ApiServer. The functions are called
// from any of its threads and must not block unless noted.
struct ApiDependencies {
  raft::Group& group;
  Reader& reader;
  Hub& hub;
  MemberIdentity identity;  // For response headers; its functions are called for each.
  std::function<std::shared_ptr<const Members>()> members;
  std::function<std::shared_ptr<const Alarms>()> alarms;
  const CorruptionState* corruption_state = nullptr;  // Null: the data is assumed intact.
  ResponseMemory* response_memory = nullptr;          // Shared with the applier. Null: the server's own.
  BackendQuota* backend_quota = nullptr;              // Null: no quota.
  SpaceAccount* space_account = nullptr;              // Null: every request fits on the disk.
  trace::Tracer* tracer = nullptr;                    // Null: no traces and no slow requests.

  api::AuthDependencies auth = {};
  ClusterDependencies cluster = {};
  MaintenanceDependencies maintenance = {};
  MetricsDependencies metrics = {};

  std::shared_ptr<const Degradation> degradation = std::make_shared<Degradation>();
  std::function<std::shared_ptr<const PrefixQuotaTable>()> prefix_quotas = [] {
    return std::make_shared<PrefixQuotaTable>();
  };
  api::WritePolicy* write_policy = nullptr;

  // Set if `group` also involves another cluster. It is this cluster's alone, for the calls without
  // Needs::kKeys, so that operators can inspect this cluster while the other is down.
  raft::Group* own_group = nullptr;
  api::Gate client_gate = nullptr;  // Without these, the member offers everything.
  api::Gate peer_gate = nullptr;
};

}  // namespace cairn::kv
