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
#include "kv/integrity/fitness.h"
#include "kv/lease/lease_counts.h"
#include "kv/model/alarm.h"
#include "kv/model/cluster_version.h"
#include "kv/model/member.h"
#include "kv/model/revision.h"
#include "kv/space/quota.h"
#include "kv/store/digest.h"
#include "kv/store/directory/store_home.h"
#include "kv/store/reader.h"
#include "kv/store/response/answer_memory.h"
#include "kv/watch/hub.h"
#include "raft/replica/group.h"
#include "raft/replica/metrics.h"
#include "raft/transport/stats.h"

namespace cairn::tls {
class Source;
}

namespace cairn::kv {

class MemberChanges;
namespace trace {
class Tracer;
}

// What the API is built on. All references and functions must outlive the ApiServer; all functions are called
// from any of its threads and must not block.
struct ApiDependencies {
  raft::Group& group;
  Reader& reader;
  Hub& hub;
  MemberIdentity identity;  // For response headers; raft_term() is called for each.
  std::function<std::shared_ptr<const Members>()> members;
  std::function<std::shared_ptr<const Alarms>()> alarms;
  // Calls back, from any thread, when the history up to a revision has been removed physically here
  // (KvDatabase::WhenCompacted). Empty: Compact(physical) answers like Compact.
  std::function<void(Revision, absl::AnyInvocable<void(absl::Status)>)> when_compacted;
  // What all answers hold, where the state machine's count as well. Null: the server counts for itself.
  AnswerMemory* answers = nullptr;
  MemberChanges* member_changes = nullptr;  // Null: the membership is not to be changed here.
  // The members that the cluster began with, encoded, for nodes that join. On the peer port only.
  std::function<std::string()> genesis = nullptr;
  std::function<bool()> is_learner = nullptr;  // Whether this member is one; asked for each call. Empty: no.

  // The state's digest after an entry, 0 for the last one; nothing if it is not known (KvDatabase::DigestAt).
  std::function<std::optional<StateDigest>(raft::Index)> digest = {};
  const Fitness* fitness = nullptr;  // Whether this member's data can be trusted. Null: it can.

  // A copy of the store for Maintenance.Snapshot (KvDatabase::MakeImage). This one may take its time: a
  // thread of its own calls it. Empty: backups are refused.
  std::function<absl::StatusOr<std::unique_ptr<StoreImage>>()> make_image = {};
  // As KvDatabase::Defragment(), and as long. Empty: there is nothing to do.
  std::function<absl::Status()> defragment = {};
  Quota* quota = nullptr;  // Null: there is none.

  // Bytes that the store could still grow by on this disk. Empty: nobody knows.
  std::function<std::uint64_t()> disk_free = {};

  // For /metrics only, read once for each scrape. Empty or null: those metrics stay 0.
  const LeaseCounts* lease_counts = nullptr;
  const raft::ReplicaMetrics* replica_metrics = nullptr;
  std::function<raft::TransportStats()> transport_stats;
  std::vector<std::shared_ptr<tls::Source>> tls_sources = {};

  trace::Tracer* tracer = nullptr;  // Null: no traces and no slow requests.
  api::AuthDependencies auth = {};
  std::function<ClusterVersion()> cluster_version = [] { return kFirstClusterVersion; };
  // OK if every member supports the version. This one blocks. Empty: there is no other member.
  std::function<absl::Status(ClusterVersion)> check_members_support = nullptr;
};

}  // namespace cairn::kv
