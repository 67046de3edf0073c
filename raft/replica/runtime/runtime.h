#pragma once

#include <absl/functional/any_invocable.h>
#include <absl/status/status.h>

#include <chrono>
#include <memory>
#include <optional>
#include <vector>

#include "raft/core/core.h"
#include "raft/core/member_config.h"
#include "raft/log/segmented_log.h"
#include "raft/replica/group.h"
#include "raft/replica/metrics.h"
#include "raft/replica/options.h"
#include "raft/replica/ports.h"
#include "raft/replica/runtime/node_clock.h"

namespace cairn::raft {

// Runs a Replica with three threads: replica (core and ticks), log writer and applier. The layers above Raft
// use it as a Group, and the transport as ReplicaEvents.
//
//   ReplicaRuntime runtime(options, restored, std::move(log), machine, peers_of, on_fatal);
//   transport.Start(runtime);  // Events are queued until the next line.
//   runtime.Start(transport);
//   ...
//   runtime.Stop({});  // Then stop the transport, then destroy the state machine.
//
// Thread-safe. Each Propose() or ReadBarrier() callback runs exactly once, before Stop() returns, on the
// applier thread, the replica thread or a thread with an InlineExecutor. Requests after Stop() are rejected
// on the caller's thread.
class ReplicaRuntime final : public Group, public ReplicaEvents {
 public:
  // Called at most once, on a runtime thread, after a fatal error (failed fsync or apply). Later requests are
  // rejected. It must not call Stop(). If the final writes in Stop() fail, Stop() calls it.
  using FatalCallback = absl::AnyInvocable<void(const absl::Status&)>;

  struct StopOptions {
    // Transfer leadership to the most up-to-date follower first, and drain the requests in flight.
    bool transfer_leadership = true;
    // Limits the transfer and drain. Remaining requests fail with kStopped.
    std::chrono::milliseconds timeout{2000};
  };

  // `restored` comes from Reconcile(). `machine` must outlive the runtime.
  ReplicaRuntime(const ReplicaOptions& options, RestoredState restored, std::unique_ptr<SegmentedLog> log,
                 StateMachine& machine, PeersOf peers_of, FatalCallback on_fatal,
                 std::shared_ptr<const NodeClock> clock = std::make_shared<MachineClock>());
  ~ReplicaRuntime() override;  // Stops without a leadership transfer.

  // Starts the threads; call once. `peers` first receives SetPeers(), and must outlive the last event.
  void Start(PeerPort& peers);

  // Joins all threads. Later events are dropped, and forwarded proposals rejected. Idempotent.
  void Stop(StopOptions options);

  [[nodiscard]] const ReplicaMetrics& metrics() const;

  // Call when the result of PeersOf() changes without a membership change.
  void PeersChanged();
  // As Core::CommittedEntries(); empty after Stop(). `done` is called once and must not block.
  void ReadCommitted(Index from, std::size_t max_bytes, absl::AnyInvocable<void(std::vector<Entry>)> done);

  // The term and the leader of status(). Lock-free.
  [[nodiscard]] Term term() const;
  [[nodiscard]] std::optional<NodeId> leader() const;

  // Group.
  void Propose(Payload command, ProposeDone done) override;
  void ReadBarrier(ReadDone done) override;
  void CallLeader(std::string request, CallDone done) override;
  void Submit(Requests requests) override;
  [[nodiscard]] GroupStatus status() const override;
  [[nodiscard]] bool has_leader() const override;
  void TransferLeadership(std::optional<NodeId> to, absl::AnyInvocable<void(absl::Status)> done) override;
  void ChangeMembership(MembershipChange change, ProposeDone done) override;

  // ReplicaEvents. The first two are for the runtime's workers, and may run a turn inline.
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

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace cairn::raft
