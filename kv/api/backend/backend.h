#pragma once

#include <absl/status/status.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <limits>

#include "kv/api/async/worker.h"
#include "kv/api/backend/answer_gate.h"
#include "kv/api/backend/call_count.h"
#include "kv/api/backend/dependencies.h"
#include "kv/api/backend/leader_wait.h"
#include "kv/api/backend/lease_renewals.h"
#include "kv/api/backend/options.h"
#include "kv/api/backend/queue_index.h"
#include "kv/api/backend/request_queue.h"
#include "kv/api/backend/response_handoff.h"
#include "kv/api/backend/rpc_metrics.h"
#include "kv/api/protocol/methods.h"
#include "kv/api/protocol/wire.h"
#include "kv/auth/password.h"
#include "kv/auth/password_queue.h"
#include "raft/replica/metrics.h"

namespace cairn::kv::api {

class Diagnostics;

// Each holds files that would have been removed, and reads the disk that everybody waits for.
inline constexpr int kBackupsMax = 2;

// What every call works with: what the node is made of, the limits, and the counters that the limits are
// compared with. One per ApiServer; outlives all its calls. Thread-safe.
struct Backend {
  Backend(ApiOptions the_options, ApiDependencies the_dependencies)
      : options(std::move(the_options)), deps(std::move(the_dependencies)) {}

  [[nodiscard]] HeaderFields Header(Revision revision) const {
    return {.cluster_id = deps.identity.cluster_id,
            .member_id = deps.identity.member_id,
            .revision = revision.value(),
            .raft_term = deps.identity.raft_term()};
  }

  [[nodiscard]] bool IsLearner() const { return deps.is_learner && deps.is_learner(); }

  // Why this member may not answer a method: what its data says is wrong. Where nobody else has that data,
  // damage ends the changes and not the reads: what can be read is right.
  [[nodiscard]] absl::Status CheckFitness(const MethodInfo& method) const;

  [[nodiscard]] std::size_t ReaderCount() const;  // ApiOptions::readers, or what stands for 0.

  const ApiOptions options;
  ApiDependencies deps;
  // For a server that counts for itself.
  AnswerMemory own_answers{options.max_response_bytes_in_flight, options.max_spill_bytes};
  // Of answers being made and those that have not left.
  AnswerMemory& answers = deps.answers != nullptr ? *deps.answers : own_answers;
  ResponseHandoff handoff;
  AccessControl access{deps.auth};
  RpcMetrics metrics;
  LeaderWait leader_wait{deps.group};
  LeaseRenewals lease_renewals{deps.group};
  Worker history_worker{16};  // For the few calls that walk the whole history, and may run for seconds.
  // A call has one job at a time, so the limits on calls bound the queues of the next five.
  static constexpr std::size_t kBoundedByCalls = std::numeric_limits<std::size_t>::max();
  Worker range_worker{kBoundedByCalls, ReaderCount()};  // For reads that are too much for a poller.
  Worker key_worker{kBoundedByCalls, ReaderCount()};    // For single keys that are not in memory.
  Worker stream_worker{kBoundedByCalls};  // For streamed ranges, which come back again and again.
  Worker space_worker{kBoundedByCalls};   // For reads that wait for space for their response.
  Worker write_space_worker{
      kBoundedByCalls};        // For such writes, which need less and must not wait behind them.
  QueueIndexes queue_indexes;  // Only the one thread of `recipe_worker` may search them.
  // For what Lock, Campaign and Observe look at while they wait. A call has one such read at a time, so the
  // calls bound them; one that was refused would lose its place in the queue.
  Worker recipe_worker{std::numeric_limits<std::size_t>::max()};
  std::atomic<int> backups{0};  // Being made, or cleared up after.
  Worker backup_worker{kBackupsMax};
  raft::DurationHistogram backup_durations;  // Of those that were sent to their end.
  raft::DurationHistogram defragmentations;
  // On a quarter of the processors.
  auth::PasswordQueue password_queue{(ReaderCount() + 1) / 2, deps.auth.bcrypt_cost};
  const std::shared_ptr<auth::MatchedPasswords> matched_passwords =
      std::make_shared<auth::MatchedPasswords>();
  // For signing tokens, and asking the members before the first auth change. Calls in flight bound it.
  Worker auth_worker{std::numeric_limits<std::size_t>::max(), (ReaderCount() + 1) / 2};
  Worker members_worker{16};  // For changes of membership, which wait for one another.

  std::atomic<bool> draining{false};  // No new streams; unary requests that come are answered still.
  // Order: a request is counted before it looks at `stopping`, so whoever sets `stopping` and then sees none
  // unanswered knows that all others will be refused.
  std::atomic<bool> stopping{false};
  AnswerGate gate;
  CallCount unanswered;                // Unary requests begun and not yet answered.
  CallCount live_calls;                // Calls that have begun and not yet left, streams included.
  std::atomic<std::size_t> leases{0};  // As of the last tick.
  std::atomic<std::size_t> streams{0};
  std::atomic<std::size_t> request_bytes_in_flight{0};  // Of unanswered requests.
  RequestQueue requests{options, unanswered, request_bytes_in_flight, answers.files()};

  Diagnostics* diagnostics = nullptr;  // The ApiServer's; null on the peer port.
};

}  // namespace cairn::kv::api
