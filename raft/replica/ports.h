#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "raft/base/types.h"
#include "raft/core/entry.h"
#include "raft/core/member_config.h"
#include "raft/core/message.h"
#include "raft/log/segmented_log.h"
#include "raft/replica/cluster_clock.h"
#include "raft/replica/group.h"

// The replica's I/O interfaces. In production each port is a thread or a set of streams that reports
// completions through ReplicaEvents; the simulator has its own implementations. Port calls never block.
namespace cairn::raft {

// A committed entry for the state machine. `done` is set if a local request awaits the result.
struct ApplyItem {
  Entry entry;
  ProposeDone done;

  // Calls and clears `done`, so an item with `done` set is still pending. REQUIRES: done is set.
  void Respond(absl::StatusOr<std::unique_ptr<ApplyResult>> result) {
    if (result.ok() && *result != nullptr) (*result)->log_index = entry.id.index;
    ProposeDone callback = std::exchange(done, nullptr);
    callback(std::move(result));
  }
};

// The replicated state machine. Unless noted otherwise, calls come from one thread at a time, in order.
class StateMachine {
 public:
  virtual ~StateMachine() = default;

  // The last entry, membership and cluster time of the state. In a new cluster, {0,0} and the bootstrap
  // membership.
  [[nodiscard]] virtual SnapshotMeta recovered() const = 0;

  // Applies entries in index order and completes each `done` through ApplyItem::Respond(). All entries follow
  // recovered(). They include kMembership entries (see DecodeMembership), so that the state records the
  // membership. An error is fatal: the member stops rather than diverge.
  virtual absl::Status Apply(std::span<ApplyItem> items) = 0;

  // Starts making everything applied so far durable, in the background. flushed() moves when done.
  virtual void StartFlush() = 0;
  // The log may be released up to here: the state on stable storage contains it. Thread-safe.
  [[nodiscard]] virtual EntryId flushed() const = 0;
  // Bytes a flush would write now; thread-safe and cheap.
  [[nodiscard]] virtual std::uint64_t unflushed_bytes() const = 0;
  // Whether a compaction backlog requires the leader to throttle writes. Thread-safe and cheap.
  [[nodiscard]] virtual bool has_compaction_backlog() const { return false; }
  // Changes while a long Apply() advances. Thread-safe and cheap.
  [[nodiscard]] virtual std::uint64_t progress() const { return 0; }

  // Opens a consistent image of the flushed state for sending. Any thread but the replica's: may take
  // milliseconds.
  virtual absl::StatusOr<std::unique_ptr<class SnapshotSource>> OpenSnapshot() = 0;

  // Opens a sink for an incoming snapshot. Any one thread. Resumes an interrupted transfer of the same
  // snapshot, even after a restart.
  virtual absl::StatusOr<std::unique_ptr<class SnapshotSink>> ReceiveSnapshot(const SnapshotMeta& meta,
                                                                              std::string_view manifest) = 0;

  // Replaces the state with the contents of a finished sink. Durable when OK is returned.
  virtual absl::Status Install(std::unique_ptr<class SnapshotSink> sink) = 0;
};

// A snapshot being sent: named files in a fixed order. One thread. Closing it removes the checkpoint.
class SnapshotSource {
 public:
  struct FileInfo {
    std::string name;  // No slash.
    std::uint64_t size = 0;
  };
  virtual ~SnapshotSource() = default;
  [[nodiscard]] virtual const SnapshotMeta& meta() const = 0;
  [[nodiscard]] virtual const std::vector<FileInfo>& files() const = 0;
  // Identifies the content; the same manifest means that a broken transfer may be resumed.
  [[nodiscard]] virtual const std::string& manifest() const = 0;
  virtual absl::Status Read(std::size_t file, std::uint64_t offset, std::size_t length, std::string& out) = 0;
};

// A snapshot being received. One thread.
class SnapshotSink {
 public:
  virtual ~SnapshotSink() = default;
  [[nodiscard]] virtual const SnapshotMeta& meta() const = 0;
  // A position in the snapshot's files. Everything before next() is on disk.
  struct Position {
    std::size_t file = 0;
    std::uint64_t offset = 0;
    friend bool operator==(const Position&, const Position&) = default;
  };
  [[nodiscard]] virtual Position next() const = 0;
  // `bytes` were checked against their checksum by the caller. REQUIRES: at == next().
  virtual absl::Status Write(Position at, std::string_view bytes) = 0;
  // Ensures that all files are complete and synced, and that the state opens and matches meta().
  virtual absl::Status Finish() = 0;
};

// The part of the state machine's owner that runs on the leader: it responds to Group::CallLeader(), appends
// entries of its own, and decides when cluster time passes. It runs in the turns of a leader that has
// committed an entry of its term, and must not block.
class LeaderService {
 public:
  struct Call {
    std::string body;  // The service replaces the request with its response.
    NodeId from;
    std::uint64_t token = 0;
    std::uint64_t round = 0;                    // The response leaves once a quorum has confirmed this round.
    std::optional<MonotonicTime> arrived = {};  // Set if the call has waited for the term's first commit.
  };
  struct Turn {
    MonotonicTime now;
    ClusterTime time;  // Of an entry that is appended now.
    Index commit;
    Index applied;                     // The state has at least the entries up to here.
    std::span<const Entry> unapplied;  // The rest of the log. Valid until `append` is called.
    std::vector<Call> calls;           // Those that have arrived since the last turn.
    bool log_is_full = false;          // The disk or the applier lags too far for further entries.
    bool heard_quorum = false;         // Since the last turn in which this was set.
    bool is_leaving = false;  // A transfer or a stop follows, so this may be the last chance to append.
    // Appends a command ahead of all waiting proposals, and returns its index; nullopt if the log takes none.
    // The callback may be null.
    absl::FunctionRef<std::optional<Index>(Payload, ProposeDone)> append;
  };
  struct Outcome {
    std::vector<Call> responses;  // Each call once.
    bool time_passes = false;     // Causes ClusterClock::Run().
  };

  virtual ~LeaderService() = default;

  // Called after ticks, when there are new calls, and in every turn until idle().
  virtual Outcome Serve(Turn turn) = 0;
  [[nodiscard]] virtual bool idle() const = 0;
  // Drops all calls and all knowledge of the log, because the term or the leader has changed.
  virtual void Reset() = 0;
};

// Log storage. Writes complete in order, with ReplicaEvents::OnLogPersisted().
class LogPort {
 public:
  virtual ~LogPort() = default;
  virtual void Write(LogWrite write) = 0;
  // Restarts the log after `base`. Completes with OnLogPersisted(number).
  virtual void Reset(EntryId base, WriteNumber number) = 0;
  virtual void ReleaseUpTo(Index index) = 0;
  // See SegmentedLog::SetCommitted(). Has no completion, and may overtake queued writes.
  virtual void SetCommitted(EntryId id) = 0;
};

// The applier. Reports OnApplied() after each batch.
class ApplyPort {
 public:
  virtual ~ApplyPort() = default;
  virtual void Apply(std::vector<ApplyItem> items) = 0;
  virtual void Install(std::unique_ptr<SnapshotSink> sink) = 0;  // Completes with OnInstalled().
  // Destroys an unneeded snapshot, which closes and deletes its files.
  virtual void Discard(std::unique_ptr<SnapshotSink> sink) = 0;
  virtual void StartFlush() = 0;  // Completes with OnFlushed().
};

// Proposals that a follower forwards to the leader. The message is sent at most once. A receiver that is not
// the leader of `term` rejects them all.
struct ForwardedProposals {
  Term term;
  std::vector<std::pair<ProposalId, Payload>> proposals;
  std::vector<Flow> flows = {};  // One for each proposal.
  bool urgent = false;           // The transport may send it ahead of other proposals. It does not travel.
};
struct ForwardRejected {
  Term term;
  std::vector<ProposalId> proposals;  // Certainly not in the log, and never will be.
  bool overloaded = false;
};
// Requests of Group::CallLeader(), or the responses to them. They overtake bulk data.
struct LeaderCalls {
  struct Call {
    std::uint64_t token = 0;  // Chosen by the caller, and not reused after a restart.
    std::string body;
  };
  bool are_responses = false;
  std::vector<Call> calls;
  Term term = {};  // Of the sender of requests.
};

using PeerMessage = std::variant<RaftMessage, ForwardedProposals, ForwardRejected, LeaderCalls>;

// The streams to the other members. Best effort: messages that cannot be sent are dropped and reported.
class PeerPort {
 public:
  virtual ~PeerPort() = default;
  virtual void Send(NodeId to, PeerMessage message) = 0;
  // Ends a batch of Send() calls. Each peer's queued messages may be sent as one frame.
  virtual void Flush() = 0;
  // How the stream to a peer keeps up.
  struct Link {
    // The payload bytes that it takes now without a long wait. Empty: no stream, or nothing is known.
    std::optional<std::size_t> budget = {};
    // Bulk data queues in either direction, and has recently moved from end to end.
    bool congested = false;
    bool connected = false;
  };
  [[nodiscard]] virtual Link LinkTo(NodeId /*peer*/) const { return {}; }
  virtual void SendSnapshot(NodeId to, Term term) = 0;  // Completes with OnSnapshotSent().
  // Cancels the queued or running transfer, if any. It still completes once with OnSnapshotSent(): as failed,
  // or as sent if the receiver already has all of it.
  virtual void CancelSnapshot(NodeId to) = 0;
  // A member to connect to. SetPeers() replaces the whole set and disconnects the peers that it omits.
  struct Peer {
    NodeId id;
    std::vector<std::string> urls;
    std::optional<Incarnation> incarnation;  // Unknown until the member has first announced it.
  };
  virtual void SetPeers(std::vector<Peer> peers) = 0;
};

// Returns the addresses of the other members of `membership.config`. `membership.context` comes from the
// membership entry. It is empty at startup and after a snapshot, where the function must consult the applied
// state instead. Called in a replica turn, or from ReplicaRuntime::Start(); must not block.
using PeersOf = std::function<std::vector<PeerPort::Peer>(const Membership& membership)>;

// The events that the ports report to the replica. ReplicaRuntime's implementation is thread-safe,
// non-blocking and bounded: it drops excess peer messages, but never completions.
class ReplicaEvents {
 public:
  virtual ~ReplicaEvents() = default;
  virtual void OnLogPersisted(WriteNumber number) = 0;
  virtual void OnApplied(Index index) = 0;
  virtual void OnInstalled(SnapshotMeta meta) = 0;
  virtual void OnFlushed(EntryId flushed) = 0;
  virtual void OnPeerMessages(NodeId from, std::vector<PeerMessage> messages) = 0;
  virtual void OnPeerUnreachable(NodeId peer) = 0;
  virtual void OnStreamBroken(NodeId peer) = 0;
  virtual void OnSnapshotSent(NodeId to, std::optional<Index> index) = 0;
  // A snapshot from the leader of `term` is complete and verified.
  virtual void OnSnapshotReceived(NodeId from, Term term, std::unique_ptr<SnapshotSink> sink) = 0;
  // Reports an unrecoverable error, such as a failed fsync or apply. The member stops.
  virtual void OnFatal(absl::Status status) = 0;
};

}  // namespace cairn::raft
