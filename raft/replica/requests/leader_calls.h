#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "raft/core/core.h"
#include "raft/replica/apply_backlog.h"
#include "raft/replica/cluster_clock.h"
#include "raft/replica/group.h"
#include "raft/replica/options.h"
#include "raft/replica/ports.h"
#include "raft/replica/requests/pending_proposals.h"

namespace cairn::raft {

// Tracks this member's requests of Group::CallLeader() from arrival to response. Responses accumulate until
// TakeResponses(); no callback runs in here. Not thread-safe.
class PendingCalls {
 public:
  using Response = std::pair<CallDone, absl::StatusOr<std::string>>;

  // `origin` is random, so that a response from before a restart matches no call.
  PendingCalls(std::uint64_t origin, std::size_t limit) : next_token_(origin / 2), limit_(limit) {}

  // Queues the call, or fails it with kOverloaded. REQUIRES: deadlines, in ticks, never decrease.
  void Add(std::string request, CallDone done, std::uint64_t deadline);
  void Reject(CallDone done, absl::Status status) {
    responses_.emplace_back(std::move(done), std::move(status));
  }

  [[nodiscard]] bool has_unsent() const { return !unsent_.empty(); }
  // The requests for one message.
  [[nodiscard]] std::vector<LeaderCalls::Call> TakeUnsent();
  // Ignores a response that no call awaits.
  void Responded(LeaderCalls::Call response);

  // Fails expired calls with kTimeout, and queues those again whose messages may be lost.
  void Tick(std::uint64_t tick);
  void FailAll(const absl::Status& status);

  [[nodiscard]] std::vector<Response> TakeResponses() { return std::exchange(responses_, {}); }
  [[nodiscard]] bool empty() const { return calls_.empty(); }

 private:
  struct Pending {
    std::string request;
    CallDone done;
    std::uint64_t deadline = 0;
  };

  std::uint64_t next_token_;
  const std::size_t limit_;
  std::map<std::uint64_t, Pending> calls_;  // By token, which rises with time.
  std::deque<std::uint64_t> unsent_;
  std::uint64_t resend_below_ = 0;  // next_token_ at the last check for lost messages.
  std::vector<Response> responses_;
};

// Runs the leader's LeaderService. It passes on the calls of all members, and holds each response until a
// quorum has confirmed this leader after the call began, as for a read. So what the service found in the log
// includes every write that had completed by then. Not thread-safe.
class ServedCalls {
 public:
  // All must outlive this. Without a service in `options`, calls are dropped.
  struct Parts {
    const ReplicaOptions& options;
    Core& core;
    ClusterClock& clock;
    ApplyBacklog& backlog;
    PendingProposals& own;
    const PeerPort& peers;
  };
  explicit ServedCalls(const Parts& parts) : parts_(parts) {}

  // Drops the calls unless this member leads and has space for them. Their members send them again.
  void Add(NodeId from, LeaderCalls message);
  // A message of any kind has arrived at this leader.
  void Heard(NodeId peer);

  struct Turn {
    MonotonicTime now;
    std::uint64_t tick = 0;
    std::uint64_t deadline = 0;  // For a proposal.
    bool log_is_full = false;
    bool is_leaving = false;
  };
  void Serve(const Turn& turn);

  // Returns whether `ready` is the result of one of this object's rounds.
  [[nodiscard]] bool Ready(const ReadReady& ready);

  // The responses that may leave, by member.
  [[nodiscard]] std::map<NodeId, std::vector<LeaderCalls::Call>> TakeResponses();

  // Call when the term or the leader has changed.
  void NewLeader();

  [[nodiscard]] bool has_service() const { return service_ != nullptr; }
  [[nodiscard]] bool idle() const { return count_ == 0 && (service_ == nullptr || service_->idle()); }

 private:
  [[nodiscard]] bool TakeQuorumContact();

  const Parts parts_;
  Core& core_ = parts_.core;
  LeaderService* const service_ = parts_.options.service;

  std::size_t count_ = 0;  // The calls in arrived_, in the service and in unconfirmed_.
  std::vector<LeaderService::Call> arrived_;
  std::vector<LeaderService::Call> unconfirmed_;  // With their responses.
  std::uint64_t round_ = 0;                       // The latest one started.
  std::uint64_t confirmed_round_ = 0;
  std::uint64_t first_round_ = 0;      // Of the calls that waited for the first commit.
  std::optional<std::uint64_t> tick_;  // Of the service's last turn in this term.
  std::vector<NodeId> heard_;          // Since a quorum was last found among them.
};

// Carries calls to the leader and responses back, within this member or through its peers. Not thread-safe.
class CallRouter {
 public:
  // The references must outlive this.
  CallRouter(NodeId self, PendingCalls& pending, ServedCalls& served, PeerPort& peers)
      : self_(self), pending_(pending), served_(served), peers_(peers) {}

  void Receive(NodeId from, LeaderCalls message);
  // These two return whether a peer was sent something, which then needs PeerPort::Flush().
  [[nodiscard]] bool SendCalls(std::optional<NodeId> leader, Term term);
  [[nodiscard]] bool SendResponses();

 private:
  bool Send(NodeId to, LeaderCalls message);

  const NodeId self_;
  PendingCalls& pending_;
  ServedCalls& served_;
  PeerPort& peers_;
};

}  // namespace cairn::raft
