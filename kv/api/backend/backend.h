#pragma once

#include <absl/status/status.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <vector>

#include "kv/api/async/worker.h"
#include "kv/api/backend/client_limits.h"
#include "kv/api/backend/dependencies.h"
#include "kv/api/backend/leader_wait.h"
#include "kv/api/backend/lease_renewals.h"
#include "kv/api/backend/options.h"
#include "kv/api/backend/queue_index.h"
#include "kv/api/backend/request_queue.h"
#include "kv/api/backend/rpc_metrics.h"
#include "kv/api/backend/start_gate.h"
#include "kv/api/protocol/methods.h"
#include "kv/api/protocol/wire.h"
#include "kv/auth/password.h"
#include "kv/auth/password_queue.h"
#include "kv/lease/promises.h"
#include "kv/telemetry/usage/load_meter.h"
#include "raft/replica/metrics.h"

namespace cairn::kv::api {

class HttpExchange;
struct HttpRequest;

// Each backup pins a checkpoint and competes for the disk.
inline constexpr int kMaxBackups = 2;

// What /health, /readyz and gRPC's health service report. Each selects the parts that etcd's would.
struct MemberHealth {
  [[nodiscard]] bool serving() const { return corruption.empty() && running.ok() && keys.ok(); }

  std::string corruption;  // The finding, if this member's data is corrupt.
  std::string degradation;
  absl::Status running;
  absl::Status keys;
  absl::Status leader;
};

// The state that the calls of both ports share: dependencies, limits, workers and counters. It outlives the
// calls. Thread-safe.
struct Backend {
  Backend(ApiOptions the_options, ApiDependencies the_dependencies)
      : options(std::move(the_options)), deps(std::move(the_dependencies)) {}

  [[nodiscard]] HeaderFields Header(Revision revision) const {
    return {.cluster_id = deps.identity.cluster_id,
            .member_id = deps.identity.member_id,
            .revision = revision.value(),
            .raft_term = deps.identity.raft_term(),
            .leader_id = deps.identity.leader_id()};
  }

  [[nodiscard]] bool IsLearner() const { return deps.cluster.is_learner && deps.cluster.is_learner(); }
  // Whether the member has yet to apply its own addition. It then has only the cluster's past.
  [[nodiscard]] bool IsUnlisted() const;
  // Fails on a learner. A member that is unlisted may be a voter, so it gives an error that clients retry.
  [[nodiscard]] absl::Status CheckVoter() const;

  // Whether this member has applied nothing, or not yet its own addition. Its store then says nothing about
  // the cluster's, so even a serializable read needs a read barrier.
  [[nodiscard]] bool IsUninitialized() const;
  // Whether the cluster has ever had a user or a role, as far as this member knows.
  [[nodiscard]] bool HasUsedAuth() const;

  [[nodiscard]] MemberHealth health() const;
  [[nodiscard]] absl::Status CheckOffers(Needs needs) const {  // To clients.
    return deps.client_gate ? deps.client_gate(needs) : absl::OkStatus();
  }

  // Fails if the gate, a stall or corruption bars this member from serving the method. A sole voter
  // with damaged files rejects writes but serves reads, since the readable data is correct.
  [[nodiscard]] absl::Status CheckServes(const Method& method) const;

  const ApiOptions options;
  ApiDependencies deps;
  // Used if the dependencies provide none.
  ResponseMemory own_response_memory{options.max_response_bytes_in_flight, options.max_spill_bytes};
  // Accounts for responses being built or sent.
  ResponseMemory& response_memory =
      deps.response_memory != nullptr ? *deps.response_memory : own_response_memory;
  ClientLimits limits{options, deps.hub};
  AccessControl access{deps.auth};
  RpcMetrics metrics;
  usage::LoadMeter load;
  LeaderWait leader_wait{deps.group};
  const std::chrono::steady_clock::time_point started = std::chrono::steady_clock::now();
  const std::shared_ptr<StartGate> start_gate = std::make_shared<StartGate>(deps.cluster.confirm_start);
  LeaseRenewals lease_renewals{deps.group};
  LeasePromises lease_promises{deps.group, std::bind_front(&LeaseRenewals::Renew, &lease_renewals),
                               options.lease_clock};
  BlockingPool history_worker{16};  // For calls that scan the whole history and may run for seconds.
  // A call has one job at a time, so the limits on calls bound the queues of the next six.
  static constexpr std::size_t kBoundedByCalls = std::numeric_limits<std::size_t>::max();
  BlockingPool range_worker{kBoundedByCalls, options.readers};   // For reads too large for a poller.
  BlockingPool key_worker{kBoundedByCalls, options.readers};     // For single keys that are not in memory.
  BlockingPool stream_worker{kBoundedByCalls, options.readers};  // For the chunks of streamed ranges.
  BlockingPool space_worker{kBoundedByCalls};                    // For reads that wait for response space.
  BlockingPool write_space_worker{
      // For writes that wait for response space; they need less and must not queue behind reads.
      kBoundedByCalls};
  // For writes that wait for disk space or for their price. Its one thread keeps a pipeline in order.
  BlockingPool disk_worker{kBoundedByCalls};
  QueueIndexes queue_indexes;  // Searched only by the thread of `concurrency_worker`.
  // For the reads of Lock, Campaign and Observe, one per call at a time. Unbounded, because a rejected read
  // would cost a waiter its position.
  BlockingPool concurrency_worker{std::numeric_limits<std::size_t>::max()};
  std::atomic<int> backups{0};  // Backups in progress or being cleaned up.
  BlockingPool backup_worker{kMaxBackups};
  raft::DurationHistogram backup_durations;  // Completed backups only.
  raft::DurationHistogram defragmentations;
  // Uses a quarter of the processors.
  auth::PasswordQueue password_queue{(options.readers + 1) / 2, deps.auth.bcrypt_cost};
  const std::shared_ptr<auth::CheckedPasswords> checked_passwords =
      std::make_shared<auth::CheckedPasswords>();
  // For signing tokens, and asking the members before the first auth change. Calls in flight bound it.
  BlockingPool auth_worker{std::numeric_limits<std::size_t>::max(), (options.readers + 1) / 2};

  std::atomic<bool> draining{false};  // Streams follow Method::on_drain; unary requests are served.
  // A request is counted in `pending_calls` before it reads `stopping`. So once this is set and the count
  // reaches zero, all further requests are rejected.
  std::atomic<bool> stopping{false};
  CallCount pending_calls;  // Unary requests without a response yet.
  CallCount live_calls;     // Calls that have not ended, streams included.
  std::atomic<std::chrono::steady_clock::time_point> last_scrape{std::chrono::steady_clock::now()};
  std::atomic<std::size_t> streams{0};
  std::atomic<std::size_t> request_bytes_in_flight{0};  // Total size of pending requests.
  RequestQueue requests{options, pending_calls, request_bytes_in_flight, response_memory.files()};

  // Filled before a port opens. These come last, because the handlers' own workers use the other fields.
  MethodTable methods;
  // For HTTP paths beside the gateway and the probes. Each returns whether it has taken the request.
  std::vector<std::function<bool(const HttpRequest&, const HttpExchange&)>> pages;
};

}  // namespace cairn::kv::api
