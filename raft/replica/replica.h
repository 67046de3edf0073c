#pragma once

#include <absl/functional/any_invocable.h>
#include <absl/status/status.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "raft/core/core.h"
#include "raft/replica/apply_backlog.h"
#include "raft/replica/group.h"
#include "raft/replica/leadership_transfer.h"
#include "raft/replica/log_queue.h"
#include "raft/replica/log_retention.h"
#include "raft/replica/metrics.h"
#include "raft/replica/options.h"
#include "raft/replica/peer_table.h"
#include "raft/replica/ports.h"
#include "raft/replica/requests/admission.h"
#include "raft/replica/requests/client_requests.h"
#include "raft/replica/snapshot_transfers.h"
#include "raft/replica/throttle.h"

namespace cairn::raft {

// Connects the consensus core to the log, the applier, peers and clients. It has no thread, clock or I/O: it
// collects events and calls its ports in Run(). ReplicaRuntime drives it in production, and the simulator
// drives the same code in tests.
//
// One Run(), a "turn", handles everything that arrived since the last. Proposals form one batch, reads share
// one ReadIndex round, and each port gets one batch. The request path waits for no timer.
//
// Not thread-safe. Ports must not call back synchronously; their completions belong to a later turn.
class Replica final : public ReplicaEvents {
 public:
  // All must outlive the replica. It calls only the thread-safe const methods of `machine`.
  struct Ports {
    LogPort& log;
    ApplyPort& apply;
    PeerPort& peers;
    const StateMachine& machine;
    // Receives each core output before it is processed, so that simulations can check invariants across
    // members (raft/core/invariants.h). Empty in production.
    std::function<void(const Core&, const Output&)> observe_output = {};
  };
  using TransferDone = PendingTransfers::Done;

  Replica(const ReplicaOptions& options, const RestoredState& restored, const Ports& ports, PeersOf peers_of,
          ReplicaMetrics& metrics);
  ~Replica() override;

  // Client requests. A later Run() or the applier calls `done`.
  void Propose(Payload command, ProposeDone done, Flow flow = {});
  void ReadBarrier(ReadDone done);
  void CallLeader(std::string request, CallDone done);
  void TransferLeadership(std::optional<NodeId> to, TransferDone done);
  void ChangeMembership(MembershipChange change, ProposeDone done);

  // The result of PeersOf() changed without a membership change, as when an incarnation becomes known.
  void PeersChanged();

  // Advances time by one core tick.
  void Tick();
  // As Core::deferrable_ticks(), but only a few while there are requests, and 0 if one waits for a tick.
  [[nodiscard]] int deferrable_ticks() const;
  // Whether even the log's quickest syncs take a millisecond or more. A leader then holds no batch.
  void SetLogIsSlow(bool slow) { log_is_slow_ = slow; }
  // If set, proposals wait for a turn at this time, unless a commit comes first.
  [[nodiscard]] std::optional<MonotonicTime> next_turn_at() const { return admission_.held_until(); }
  // Changes whenever the log does, except when its start is released.
  [[nodiscard]] std::uint64_t log_changes() const { return log_changes_; }

  // ReplicaEvents, from the owner's thread.
  void OnLogPersisted(WriteNumber number) override;
  void OnApplied(Index index) override;
  void OnInstalled(SnapshotMeta meta) override;
  void OnFlushed(EntryId flushed) override;
  void OnPeerMessages(NodeId from, std::vector<PeerMessage> messages) override;
  void OnPeerUnreachable(NodeId peer) override;
  void OnStreamBroken(NodeId peer) override;
  void OnSnapshotSent(NodeId to, std::optional<Index> index) override;
  void OnSnapshotReceived(NodeId from, Term term, std::unique_ptr<SnapshotSink> sink) override;
  void OnFatal(absl::Status status) override;

  // Runs one turn. REQUIRES: `now` never decreases.
  void Run(MonotonicTime now);

  // Starts a graceful stop: new requests are rejected, and a leader transfers leadership. drained() becomes
  // true when no work is in flight.
  void BeginStop();
  [[nodiscard]] bool drained() const;

  // Fails all pending requests with kStopped. Only the destructor may follow.
  void Abandon();

  // The fatal error, or OK.
  [[nodiscard]] const absl::Status& failure() const { return failure_; }

  [[nodiscard]] GroupStatus Describe() const;
  [[nodiscard]] const Core& core() const { return core_; }

 private:
  // The steps of Run(), in order.
  void UpdateLeader(MonotonicTime now);
  void ProposeWaiting(MonotonicTime now);
  void ChangeMembershipNow(MonotonicTime now);
  void StartReadRound();
  void Serve(bool is_leaving);
  void NoteIdleness();
  void UpdateMetrics();

  // Processes one core output, in the order that raft/core/output.h specifies.
  void ProcessOutput(Output output);
  void Install(const SnapshotMeta& meta);
  void StartWrite(WriteNumber write, std::optional<HardState> hard_state, std::vector<Entry> entries);
  void Send(std::vector<Envelope> envelopes);
  [[nodiscard]] bool RepeatsAcknowledgement(const RaftMessage& message);
  void Apply(std::vector<Entry> committed);

  void HandlePeerMessage(NodeId from, PeerMessage message);
  [[nodiscard]] bool MayStep(const RaftMessage& message) const;
  [[nodiscard]] bool IsBarredCandidacy(const RaftMessage& message) const;
  [[nodiscard]] bool IsOfAnotherHistory(NodeId from, const RaftMessage& message);
  void InstalledAndReset(const SnapshotMeta& meta);
  void MaybeHastenFirstElection();
  bool ReportCongestion();  // Tells the core of congested links, and returns whether requests need one.
  void SetThrottle();
  void TickSnapshots();
  void ReleaseLog();

  [[nodiscard]] bool IsRejecting() const { return stopping_ || !failure_.ok(); }
  [[nodiscard]] absl::Status RejectionReason() const;
  [[nodiscard]] bool LeaderlessForLong() const;
  [[nodiscard]] bool Advances(const AppendRequest& append) const;  // The log or the commit index.
  // Whether the applier or disk lags so far that new entries would only accumulate in memory.
  [[nodiscard]] bool TooFarBehind() const {
    return backlog_.full() || log_.unpersisted_bytes() > options_.max_unpersisted_bytes ||
           retention_.FlushLags();
  }

  const ReplicaOptions options_;
  const NodeId self_;
  const Ports ports_;
  ReplicaMetrics& metrics_;
  const std::uint64_t election_ticks_;
  const std::uint64_t timeout_ticks_;
  const std::uint64_t hold_ticks_;  // How long requests wait while there is no leader.

  Core core_;
  LogQueue log_;
  ClientRequests clients_;
  ClusterClock clock_;
  PeerTable peers_;
  LogRetention retention_;
  OutgoingSnapshots snapshots_;
  LeadershipTransfer transfer_;
  ApplyBacklog backlog_;
  Throttle throttle_;
  Admission admission_;
  ServedCalls served_;
  CallRouter calls_{self_, clients_.calls, served_, ports_.peers};
  ReceivedSnapshots received_;  // Stepped into the core since the last turn.

  Index log_end_;  // The last entry that was given to the log.

  MonotonicTime now_;  // Of the last turn.
  std::uint64_t log_changes_ = 0;
  std::uint64_t tick_ = 0;
  std::uint64_t request_tick_ =
      0;                          // The clock of clients_ and admission_. It slows while a link is congested.
  std::uint64_t busy_tick_ = 0;   // Of the last turn that had work.
  std::optional<NodeId> leader_;  // As of the last turn.
  Term term_;                     // As of the last turn.
  // So many more ticks may each count as an election timeout; see MaybeHastenFirstElection().
  std::uint64_t hasty_ticks_ = options_.hastens_first_election ? election_ticks_ : 0;
  std::uint64_t leaderless_since_ = 0;  // A tick; valid while leader_ is empty.

  std::vector<Envelope> released_;  // Messages whose writes are durable; sent by the next turn.

  bool sent_ = false;     // This turn must end with PeerPort::Flush().
  EntryId acknowledged_;  // Term and match index of the last acknowledgement sent.
  bool stopping_ = false;
  bool log_is_slow_ = false;
  absl::Status failure_;
};

}  // namespace cairn::raft
