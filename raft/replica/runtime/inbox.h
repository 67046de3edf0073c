#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "raft/replica/ports.h"
#include "raft/replica/priority.h"
#include "raft/replica/replica.h"
#include "raft/replica/runtime/inline_executor.h"

namespace cairn::raft {

// The events that the inbox carries to the replica.
namespace event {
struct LogPersisted {
  WriteNumber number;
};
struct Applied {
  Index index;
};
struct Installed {
  SnapshotMeta meta;
};
struct Flushed {
  EntryId flushed;
};
struct PeerMessages {
  NodeId from;
  std::vector<PeerMessage> messages;
};
struct PeerUnreachable {
  NodeId peer;
};
struct StreamBroken {
  NodeId peer;
};
struct SnapshotSent {
  NodeId to;
  std::optional<Index> index;
};
struct SnapshotArrived {
  NodeId from;
  Term term;
  std::unique_ptr<SnapshotSink> sink;
};
struct Fatal {
  absl::Status status;
};
struct TransferLeadership {
  std::optional<NodeId> to;
  Replica::TransferDone done;
};
struct ChangeMembership {
  MembershipChange change;
  ProposeDone done;
};
struct CallLeader {
  std::string request;
  CallDone done;
};
struct ReadCommitted {
  Index from;
  std::size_t max_bytes = 0;
  absl::AnyInvocable<void(std::vector<Entry>)> done;
};
struct PeersChanged {};
struct WakeUp {};
struct BeginStop {
  bool transfer_leadership = false;
  std::chrono::steady_clock::time_point deadline;
};
}  // namespace event

using Event =
    std::variant<event::LogPersisted, event::Applied, event::Installed, event::Flushed, event::PeerMessages,
                 event::PeerUnreachable, event::StreamBroken, event::SnapshotSent, event::SnapshotArrived,
                 event::Fatal, event::TransferLeadership, event::ChangeMembership, event::PeersChanged,
                 event::CallLeader, event::ReadCommitted, event::WakeUp, event::BeginStop>;

// The replica thread's bounded queue: many producers, and one consumer that takes everything at once. A
// producer wakes the consumer only if it sleeps, so there are no wake-ups under load. A producer with an
// InlineExecutor runs the turn itself instead.
//
// Completions and callbacks cannot be dropped, so their producers bound them. Excess peer messages are
// dropped. Excess requests lose their payload, and the consumer rejects them.
class Inbox {
 public:
  struct Limits {
    std::size_t proposal_bytes = 0;
    std::size_t requests = 0;  // Proposals and reads, each.
    std::size_t peer_bytes = 0;
    PriorityOf priority_of = AllOrdinary;
  };
  struct Batch {
    std::vector<Requests::Proposal> proposals;
    std::vector<ReadDone> reads;
    std::vector<Event> events;                    // In order of arrival.
    std::vector<ProposeDone> proposals_rejected;  // Over the limit; to be failed with kOverloaded.
    std::vector<ReadDone> reads_rejected;

    [[nodiscard]] bool empty() const {
      return proposals.empty() && reads.empty() && events.empty() && proposals_rejected.empty() &&
             reads_rejected.empty();
    }
  };

  // `runner` runs inline turns and must outlive the inbox. Null disables inline execution.
  explicit Inbox(const Limits& limits, TurnRunner* runner = nullptr) : limits_(limits), runner_(runner) {}

  // Any thread. These return false, leaving the arguments intact, if the inbox is closed.
  bool AddRequests(Requests& requests);
  bool Add(Event&& event);
  // Also returns false if the inbox is full.
  bool AddPeerMessages(NodeId from, std::vector<PeerMessage>& messages);

  // Consumer only. Returns the whole contents, waiting until `deadline` if there are none.
  Batch Take(std::chrono::steady_clock::time_point deadline);

  // Starts an inline turn and returns the contents, if the consumer sleeps and no other inline turn runs.
  // Take() then blocks until EndTurn(), so the caller has exclusive access to the consumer's state.
  std::optional<Batch> MaybeBeginTurn();
  void EndTurn();

  // Rejects all further additions.
  void Close();

 private:
  void NotifyConsumer(std::unique_lock<std::mutex> lock);
  void Wake(std::unique_lock<std::mutex> lock);
  Batch TakeAll();

  const Limits limits_;
  TurnRunner* const runner_;
  // Not absl::Mutex: its timed waits use the wall clock, so setting the clock back would stop the ticks.
  std::mutex mutex_;  // Guards all that follows.
  std::condition_variable arrived_;
  Batch batch_;
  std::size_t proposal_bytes_ = 0;
  std::size_t peer_bytes_ = 0;
  bool asleep_ = false;  // The consumer waits in Take() and has not been woken.
  bool inline_turn_ = false;
  bool closed_ = false;
};

}  // namespace cairn::raft
