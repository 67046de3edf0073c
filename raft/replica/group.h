#pragma once

#include <absl/functional/any_invocable.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "raft/base/payload.h"
#include "raft/base/types.h"
#include "raft/core/member_config.h"

namespace cairn::raft {

// Why Raft could not do what was asked. Carried in the absl::Status that Group's callbacks receive.
enum class RaftError : std::uint8_t {
  kNoLeader,         // Refused at once; nothing happened.
  kLost,             // The proposal is certainly not in the log and never will be (leader changed).
  kUnknown,          // The proposal may or may not take effect (leader changed, connection lost).
  kTimeout,          // The budget is used up; a proposal may still take effect.
  kOverloaded,       // A bounded queue is full; nothing happened.
  kTooLarge,         // The payload exceeds the limit; nothing happened.
  kStopped,          // This node is shutting down or has failed; a proposal may still take effect.
  kReadInterrupted,  // The read could not be confirmed (leader changed); ask again.
};

absl::Status MakeRaftError(RaftError error, std::string_view detail);
// nullopt for a status not made by MakeRaftError().
std::optional<RaftError> RaftErrorOf(const absl::Status& status);

// What a state machine answers to one command; the replica does not look inside.
class ApplyResult {
 public:
  virtual ~ApplyResult() = default;

  Index log_index;  // Of the command's entry; set by ApplyItem::Answer().
};

// Called exactly once, by the applier (result) or in a turn of the replica (error). Must not block.
using ProposeDone = absl::AnyInvocable<void(absl::StatusOr<std::unique_ptr<ApplyResult>>)>;

// Called exactly once, in a turn of the replica, on any thread: OK when everything acknowledged anywhere
// before the call of ReadBarrier() has been applied here. Must not block.
using ReadDone = absl::AnyInvocable<void(absl::Status)>;

// Requests that come to a group together.
struct Requests {
  struct Proposal {
    Payload command;
    ProposeDone done;
  };
  std::vector<Proposal> proposals;
  std::vector<ReadDone> reads;
};

// What a leader knows of another member.
struct FollowerStatus {
  NodeId id;
  Index match;          // Its log agrees with the leader's up to here.
  bool active = false;  // Heard from within the last one or two election timeouts.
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
  // Followers whose log lacks what they had acknowledged: their disks cannot be trusted. Known to the leader.
  std::vector<NodeId> lost_acknowledged;
  std::vector<FollowerStatus> followers = {};  // On the leader; else empty.
  bool disk_stalled = false;  // The log's disk has not answered for so long that this member will not lead.
  [[nodiscard]] bool is_leader() const { return leader == self; }
};

// How everything above Raft sees Raft. Thread-safe; owned by the node, outlives all callers.
class Group {
 public:
  virtual ~Group() = default;

  // Replicates `command` and applies it. From any member: a follower forwards.
  virtual void Propose(Payload command, ProposeDone done) = 0;

  // A linearizable point to read from (thesis 6.4). From any member.
  virtual void ReadBarrier(ReadDone done) = 0;

  // The same of many requests at once: one hand-over, and at most one wake-up.
  virtual void Submit(Requests requests);

  // A recent snapshot of the state; never waits.
  [[nodiscard]] virtual GroupStatus status() const = 0;

  // Whether status() names a leader, for whoever needs no more: costs no lock.
  [[nodiscard]] virtual bool has_leader() const = 0;

  // Hands leadership to `to`, or to the best follower if empty; `done` says whether it led within two
  // election timeouts. Only the leader can: elsewhere FailedPrecondition (as etcd's "not leader"); nothing is
  // forwarded.
  virtual void TransferLeadership(std::optional<NodeId> to, absl::AnyInvocable<void(absl::Status)> done) = 0;

  // Leader only; `done` hears what became of the entry, or without a RaftError: FailedPrecondition if this
  // member does not lead or another change is under way, InvalidArgument if the change makes no sense.
  virtual void ChangeMembership(MembershipChange change, ProposeDone done) = 0;
};

}  // namespace cairn::raft
