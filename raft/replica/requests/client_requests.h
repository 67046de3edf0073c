#pragma once

#include <absl/status/status.h>

#include <cstdint>
#include <optional>
#include <vector>

#include "raft/core/member_config.h"
#include "raft/replica/group.h"
#include "raft/replica/metrics.h"
#include "raft/replica/options.h"
#include "raft/replica/requests/pending_proposals.h"
#include "raft/replica/requests/pending_reads.h"
#include "raft/replica/requests/pending_transfers.h"

namespace cairn::raft {

// All pending local requests, and the operations common to them. Not thread-safe; owned by Replica.
struct ClientRequests {
  struct Change {
    MembershipChange change;
    ProposeDone done;
  };

  explicit ClientRequests(const ReplicaOptions& options)
      : proposals(options.origin,
                  {.count = options.max_pending_proposals, .bytes = options.max_pending_bytes}),
        reads(options.max_pending_reads) {}

  // Fails expired requests, retries unconfirmed reads and counts slow ReadIndex rounds.
  void Tick(std::uint64_t tick, std::uint64_t election_ticks, std::optional<NodeId> leader,
            ReplicaMetrics& metrics);
  // Call when there has been no leader for too long.
  void FailWithoutLeader();
  // Fails every request with `reason`, a kStopped error.
  void FailAll(const absl::Status& reason);
  // Runs the callbacks of completed requests. They may submit new requests.
  void DeliverResponses(ReplicaMetrics& metrics);

  [[nodiscard]] bool empty() const {
    return proposals.count() == 0 && reads.count() == 0 && transfers.empty() && changes.empty();
  }

  PendingProposals proposals;
  PendingReads reads;
  PendingTransfers transfers;
  std::vector<Change> changes;  // Arrived since the last turn.
};

}  // namespace cairn::raft
