#pragma once

#include <absl/functional/any_invocable.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <chrono>
#include <cstdint>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "raft/base/payload.h"
#include "raft/base/types.h"
#include "raft/core/member_config.h"
#include "raft/replica/fairness/flow.h"

namespace cairn::raft {

// Why a Raft request failed. Carried in the absl::Status that Group's callbacks receive.
enum class RaftError : std::uint8_t {
  kNoLeader,         // Rejected without effect.
  kLost,             // The proposal is certainly not in the log and never will be (leader changed).
  kUnknown,          // The proposal may or may not take effect (leader changed, connection lost).
  kTimeout,          // The deadline passed; a proposal may still take effect.
  kOverloaded,       // A bounded queue is full; nothing happened.
  kTooLarge,         // The payload exceeds the limit; nothing happened.
  kStopped,          // This member is stopping or has failed; a proposal may still take effect.
  kReadInterrupted,  // The read could not be confirmed (leader changed); retry it.
};

absl::Status MakeRaftError(RaftError error, std::string_view detail);
// nullopt for a status not made by MakeRaftError().
std::optional<RaftError> RaftErrorOf(const absl::Status& status);

// The state machine's result for one command. Opaque to the replica.
class ApplyResult {
 public:
  virtual ~ApplyResult() = default;

  Index log_index;  // Index of the command's entry; set by ApplyItem::Respond().
};

// Called exactly once, by the applier (result) or in a turn of the replica (error). Must not block.
using ProposeDone = absl::AnyInvocable<void(absl::StatusOr<std::unique_ptr<ApplyResult>>)>;

// Called exactly once, in a turn of the replica, on any thread: OK when everything acknowledged anywhere
// before the call of ReadBarrier() has been applied here. Must not block.
using ReadDone = absl::AnyInvocable<void(absl::Status)>;

// Called exactly once, with the response of the leader's LeaderService. Must not block.
using CallDone = absl::AnyInvocable<void(absl::StatusOr<std::string>)>;

// A batch of requests for Group::Submit().
struct Requests {
  struct Proposal {
    Payload command;
    ProposeDone done;
    Flow flow = {};
  };
  std::vector<Proposal> proposals;
  std::vector<ReadDone> reads;
};

// The leader's view of another member.
struct FollowerStatus {
  NodeId id;
  Index match;          // The follower's log agrees with the leader's up to here.
  bool active = false;  // Responded within the last one or two election timeouts.
};

struct GroupStatus {
  NodeId self;
  ClusterId cluster;
  Term term;
  std::optional<NodeId> leader;
  Index commit;
  Index applied;
  Index last;
  MemberConfig config;
  std::uint64_t pending_proposals = 0;
  std::uint64_t leader_changes = 0;  // Seen since start.
  // Leader only: followers that lost acknowledged entries. Their disks cannot be trusted.
  std::vector<NodeId> lost_acknowledged;
  std::vector<FollowerStatus> followers = {};  // On the leader; else empty.
  bool disk_stalled = false;  // A log write has hung for so long that this member will not campaign.
  Term last_term = {};        // Of the entry at `last`.
  Index durable = {};         // The log is on disk up to here.
  // The tick since which the log has completed none of its pending writes.
  std::optional<std::uint64_t> log_waits_since = {};
  bool flush_overdue = false;  // A flush of the state lags so far that it blocks writes.
  [[nodiscard]] bool is_leader() const { return leader == self; }
};

// The interface of Raft for the layers above it. Thread-safe; owned by the node, outlives all callers.
class Group {
 public:
  virtual ~Group() = default;

  // Replicates `command` and applies it. From any member: a follower forwards.
  virtual void Propose(Payload command, ProposeDone done) = 0;

  // Calls `done` once a local read is linearizable (Raft thesis §6.4). Works on any member.
  virtual void ReadBarrier(ReadDone done) = 0;

  // Passes a small request to the LeaderService (ports.h) of a member that a quorum confirms as its leader
  // after this call. It waits for no log and no applier on the way, and may be executed more than once.
  // kLost: the leader has changed. Unimplemented: the leader has no such service.
  virtual void CallLeader(std::string request, CallDone done);

  // Batched Propose() and ReadBarrier(): one enqueue and at most one wake-up.
  virtual void Submit(Requests requests);

  // Returns a recent status without waiting for the replica.
  [[nodiscard]] virtual GroupStatus status() const = 0;

  // Whether status() names a leader. Lock-free.
  [[nodiscard]] virtual bool has_leader() const = 0;

  // Transfers leadership to `to`, or to the most up-to-date follower if empty. `done` gets OK if the target
  // leads within two election timeouts and six commits. Not forwarded: FailedPrecondition on a follower
  // (etcd's "not leader").
  virtual void TransferLeadership(std::optional<NodeId> to, absl::AnyInvocable<void(absl::Status)> done) = 0;

  // Leader only. `done` gets the entry's outcome, or a status without a RaftError: FailedPrecondition if this
  // member is not the leader or another change is in flight, InvalidArgument if the change is invalid, and
  // Aborted if it changes the voters and no quorum of the new ones responds after this call.
  virtual void ChangeMembership(MembershipChange change, ProposeDone done) = 0;
};

// The base of a group that changes proposals and passes the other calls to `next`.
class DelegatingGroup : public Group {
 public:
  explicit DelegatingGroup(Group& next) : next_(next) {}

  void ReadBarrier(ReadDone done) override { next_.ReadBarrier(std::move(done)); }
  [[nodiscard]] GroupStatus status() const override { return next_.status(); }
  [[nodiscard]] bool has_leader() const override { return next_.has_leader(); }
  void TransferLeadership(std::optional<NodeId> to, absl::AnyInvocable<void(absl::Status)> done) override {
    next_.TransferLeadership(to, std::move(done));
  }
  void ChangeMembership(MembershipChange change, ProposeDone done) override {
    next_.ChangeMembership(std::move(change), std::move(done));
  }

 protected:
  [[nodiscard]] Group& next() const { return next_; }

 private:
  Group& next_;
};

// Blocks for the result of Group::ReadBarrier(); kTimeout after `timeout`.
absl::Status AwaitReadBarrier(Group& group, std::chrono::milliseconds timeout);

// Lets one thread block for the outcome of a request, such as a proposal or a read barrier.
class AwaitedStatus {
 public:
  // The request's callback. Any thread may call it, once, also after the waiter has gone.
  [[nodiscard]] auto Setter() const {
    return [promise = promise_](absl::Status status) { promise->set_value(std::move(status)); };
  }

  [[nodiscard]] absl::Status Wait() const { return future_.get(); }
  // Nullopt on timeout, after which it may be called again. Uses the monotonic clock.
  [[nodiscard]] std::optional<absl::Status> WaitFor(std::chrono::nanoseconds timeout) const {
    if (future_.wait_for(timeout) != std::future_status::ready) return std::nullopt;
    return Wait();
  }

 private:
  std::shared_ptr<std::promise<absl::Status>> promise_ = std::make_shared<std::promise<absl::Status>>();
  std::shared_future<absl::Status> future_ = promise_->get_future();
};

}  // namespace cairn::raft
