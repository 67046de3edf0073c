#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "raft/core/core.h"
#include "raft/replica/log_budget.h"
#include "raft/replica/ports.h"

namespace cairn::raft {

// Queues the proposals that other members forwarded to this one. Not thread-safe; owned by Admission.
class ForwardQueue {
 public:
  struct Rejection {
    NodeId to;
    ForwardRejected rejected;
  };

  void Add(NodeId from, ForwardedProposals batch, std::uint64_t tick);
  [[nodiscard]] bool empty() const { return arrived_.empty(); }
  // Approximate memory use of the queue.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  // Arrival tick of the oldest batch. REQUIRES: !empty().
  [[nodiscard]] std::uint64_t waits_since() const { return arrived_.front().tick; }

  // Proposes the batches of the term in which `core` leads, and deducts them from `budget`; the excess stays
  // queued. Batches older than the tick `rejected_before` are rejected as overload. Rejected proposals are in
  // no log, and the caller must send the returned rejections.
  [[nodiscard]] std::vector<Rejection> ProposeTo(Core& core, ClusterTime now, std::uint64_t rejected_before,
                                                 LogBudget& budget);

 private:
  struct QueuedBatch {
    NodeId from;
    ForwardedProposals batch;
    std::uint64_t tick = 0;
    std::size_t taken = 0;  // Proposals consumed from the front of the batch.
  };

  // Returns how many remaining proposals fit into `budget`, and deducts them.
  static std::size_t Fit(const QueuedBatch& arrived, LogBudget& budget);
  // Consumes the next `count` proposals.
  std::vector<Proposal> Take(std::size_t count, QueuedBatch& arrived);

  std::vector<QueuedBatch> arrived_;
  std::size_t bytes_ = 0;
};

}  // namespace cairn::raft
