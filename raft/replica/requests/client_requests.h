#pragma once

#include <absl/functional/any_invocable.h>
#include <absl/status/status.h>

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "raft/base/types.h"
#include "raft/core/member_config.h"
#include "raft/replica/group.h"
#include "raft/replica/metrics.h"
#include "raft/replica/options.h"
#include "raft/replica/requests/committed_proposals.h"
#include "raft/replica/requests/leader_calls.h"
#include "raft/replica/requests/pending_changes.h"
#include "raft/replica/requests/pending_proposals.h"
#include "raft/replica/requests/pending_reads.h"

namespace cairn::raft {

// Tracks leadership transfer requests until the target leads or they time out. Not thread-safe.
class PendingTransfers {
 public:
  using Done = absl::AnyInvocable<void(absl::Status)>;
  using Response = std::pair<Done, absl::Status>;

  void Add(NodeId to, std::uint64_t deadline, Done done) {
    waiting_.push_back({.to = to, .deadline = deadline, .done = std::move(done)});
  }
  void Reject(Done done, absl::Status status) { responses_.emplace_back(std::move(done), std::move(status)); }

  void LeaderIs(NodeId leader) {
    RespondIf([&](const Waiting& waiting) { return waiting.to == leader; }, absl::OkStatus());
  }
  void Expire(std::uint64_t tick) {
    if (waiting_.empty()) return;  // Building the error would cost more than the rest of a tick.
    RespondIf([&](const Waiting& waiting) { return waiting.deadline <= tick; },
              MakeRaftError(RaftError::kTimeout, "the leader transfer took too long"));
  }
  void FailAll(RaftError error, std::string_view detail) {
    RespondIf([](const Waiting&) { return true; }, MakeRaftError(error, detail));
  }

  [[nodiscard]] bool empty() const { return waiting_.empty(); }
  [[nodiscard]] std::vector<Response> TakeResponses() { return std::exchange(responses_, {}); }

 private:
  struct Waiting {
    NodeId to;
    std::uint64_t deadline;  // In ticks.
    Done done;
  };

  template <typename Predicate>
  void RespondIf(Predicate matches, const absl::Status& status) {
    std::vector<Waiting> others;
    for (Waiting& waiting : waiting_) {
      if (matches(waiting)) {
        responses_.emplace_back(std::move(waiting.done), status);
      } else {
        others.push_back(std::move(waiting));
      }
    }
    waiting_ = std::move(others);
  }

  std::vector<Waiting> waiting_;
  std::vector<Response> responses_;
};

// All pending local requests, and the operations common to them. Not thread-safe; owned by Replica.
struct ClientRequests {
  explicit ClientRequests(const ReplicaOptions& options)
      : proposals(options.origin,
                  {.count = options.max_pending_proposals, .bytes = options.max_pending_bytes}),
        reads(options.max_pending_reads),
        calls(options.origin, options.max_pending_reads),
        changes(proposals, 2 * static_cast<std::uint64_t>(options.core.election_ticks)) {}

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
    return proposals.count() == 0 && reads.count() == 0 && calls.empty() && transfers.empty() &&
           changes.empty();
  }

  PendingProposals proposals;
  PendingReads reads;
  PendingCalls calls;
  PendingTransfers transfers;
  PendingChanges changes;
  CommittedProposals committed{proposals};
};

}  // namespace cairn::raft
