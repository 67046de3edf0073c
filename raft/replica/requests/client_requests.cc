#include "raft/replica/requests/client_requests.h"

#include <utility>

#include "raft/base/status.h"

namespace cairn::raft {
namespace {

// Interval between scans for expired reads.
constexpr std::uint64_t kReadExpiryTicks = 8;

}  // namespace

void ClientRequests::Tick(std::uint64_t tick, std::uint64_t election_ticks, std::optional<NodeId> leader,
                          ReplicaMetrics& metrics) {
  proposals.Expire(tick, leader ? RaftError::kOverloaded : RaftError::kNoLeader);
  if (tick % kReadExpiryTicks == 0) reads.Expire(tick);
  reads.Retry();
  if (tick >= election_ticks) {
    metrics.slow_read_indexes.fetch_add(reads.PendingRoundsStartedAt(tick - election_ticks),
                                        std::memory_order_relaxed);
  }
  calls.Tick(tick);
  transfers.Expire(tick);
}

void ClientRequests::FailWithoutLeader() {
  proposals.FailWithoutLeader();
  reads.FailWithoutLeader();
  calls.FailAll(MakeRaftError(RaftError::kNoLeader, "no leader"));
}

void ClientRequests::FailAll(const absl::Status& reason) {
  proposals.FailAll(RaftError::kStopped, MessageOf(reason));
  reads.FailAll(RaftError::kStopped, MessageOf(reason));
  calls.FailAll(reason);
  transfers.FailAll(RaftError::kStopped, MessageOf(reason));
  changes.FailAll(reason);
}

void ClientRequests::DeliverResponses(ReplicaMetrics& metrics) {
  for (auto& [done, status] : proposals.TakeResponses()) {
    metrics.proposals_failed.fetch_add(1, std::memory_order_relaxed);
    std::move(done)(std::move(status));
  }
  for (auto& [done, status] : reads.TakeResponses()) {
    if (!status.ok()) metrics.reads_failed.fetch_add(1, std::memory_order_relaxed);
    std::move(done)(std::move(status));
  }
  for (auto& [done, response] : calls.TakeResponses()) std::move(done)(std::move(response));
  for (auto& [done, status] : transfers.TakeResponses()) std::move(done)(std::move(status));
}

}  // namespace cairn::raft
