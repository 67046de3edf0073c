#pragma once

#include <absl/functional/any_invocable.h>
#include <absl/status/status.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "kv/apply/database.h"
#include "kv/feature/repair/protocol/service.h"
#include "kv/lease/lessor.h"
#include "kv/lease/promises.h"
#include "kv/membership/member_changes.h"
#include "kv/membership/publisher.h"
#include "kv/model/member.h"
#include "kv/watch/hub.h"
#include "raft/base/rng.h"
#include "raft/replica/replica.h"
#include "tests/sim/fault_triggers.h"
#include "tests/sim/oracle.h"
#include "tests/sim/sim_clock.h"
#include "tests/sim/sim_net.h"
#include "tests/sim/sim_peer_port.h"
#include "tests/sim/trace.h"

namespace cairn::sim {

// A member's configuration and simulated latencies.
struct MemberOptions {
  raft::ReplicaOptions replica;
  kv::DatabaseOptions database;
  kv::HubOptions watch;
  std::uint64_t log_segment_bytes = 64 << 10;
  SimClock::Micros disk_min = 50;
  SimClock::Micros disk_max = 2000;
  SimClock::Micros apply_max = 300;
  std::string name = {};  // If empty, this and the URL are derived from the ID.
  std::string peer_url = {};
};

class SimProcess;

// The applied index that a restart must recover without a quorum.
struct RecoveryBound {
  raft::Index after_kill;
  raft::Index after_power_loss;
};

// The environment shared by all members.
struct SimEnvironment {
  SimClock& clock;
  Rng& rng;
  SimNet& net;
  Oracle& oracle;
  FaultTriggers& triggers;
  Trace& trace;
  // Starts a snapshot transfer; OnSnapshotSent() reports the result.
  std::function<void(raft::NodeId from, raft::NodeId to, raft::Term term)> send_snapshot;
  // The process has ended by itself: its disk has failed, or it was removed from the cluster.
  std::function<void(raft::NodeId id, absl::Status why)> on_exit;
  std::function<SimProcess*(raft::NodeId id)> process_of;  // Null if the member is down.
  std::function<void(raft::NodeId id)> supervise;          // Called for each new process.
};

// A machine's injected delays and clock skew. Outlives its processes.
struct Conditions {
  SimClock::Micros disk_max = 0;  // Maximum log write latency.
  SimClock::Micros sync = 0;      // Added for each sync of the log.
  SimClock::Micros apply = 0;     // Added for each batch of the applier.
  SimClock::Micros disk_stalled_until = 0;
  SimClock::Micros applier_stalled_until = 0;
  SimClock::Micros paused_until = 0;
  std::int64_t drift_ppm = 0;  // Since `drift_since`.
  SimClock::Micros drift_since = 0;
  std::int64_t clock_offset = 0;  // Offset from earlier drift and from jumps.

  // This machine's monotonic clock.
  [[nodiscard]] SimClock::Micros LocalTime(SimClock::Micros now) const;
};

// A simulated `cairnd` without network ports, from start to crash: log, store, watches, replica and the
// leader's periodic work. Clock events replace its threads.
class SimProcess final : public raft::Group,
                         private raft::LogPort,
                         private raft::ApplyPort,
                         private raft::PeerPort,
                         public std::enable_shared_from_this<SimProcess> {
 public:
  using ReplicaEvent = absl::AnyInvocable<void(raft::Replica&)>;

  // `start` counts the member's starts. The reference arguments outlive the process.
  SimProcess(raft::NodeId id, std::uint64_t start, const MemberOptions& options, const SimEnvironment& env,
             const Conditions& conditions, MemberFiles& files, const raft::RestoredState& restored,
             std::unique_ptr<raft::SegmentedLog> log, std::unique_ptr<kv::KvDatabase> database);
  ~SimProcess() override;

  void Begin(const raft::RestoredState& restored);

  [[nodiscard]] const raft::Replica& replica() const { return *replica_; }
  [[nodiscard]] const raft::ReplicaMetrics& metrics() const { return metrics_; }
  [[nodiscard]] kv::KvDatabase& database() const { return *database_; }
  [[nodiscard]] kv::repair::Service& repair_service() { return repair_service_; }
  [[nodiscard]] kv::CorruptionState& corruption_state() {
    return corruption_state_;
  }  // Affects only the repair service.
  [[nodiscard]] const kv::MemberInfo& info() const { return info_; }
  [[nodiscard]] kv::LeasePromises& lease_promises() { return lease_promises_; }
  [[nodiscard]] SimPeerPort& peer_port() { return peer_port_; }
  [[nodiscard]] const RecoveryBound& recovery_bound() const { return recovery_bound_; }
  [[nodiscard]] raft::Index responding_index() const { return responding_index_; }
  // The index visible to reads.
  [[nodiscard]] raft::Index applied() const { return applied_; }
  [[nodiscard]] std::uint64_t snapshots_installed() const { return snapshots_installed_; }

  std::weak_ptr<kv::WatchStream> OpenWatch(absl::AnyInvocable<void()> wake);
  void CloseWatch(const std::weak_ptr<kv::WatchStream>& stream);

  // Finishes pending requests, transfers leadership and exits.
  void Stop();
  void Exit(absl::Status why);

  // Queues an event for the replica's next iteration.
  void Post(ReplicaEvent event);
  void Receive(raft::NodeId from, raft::PeerMessage message);
  void Receive(raft::NodeId from, raft::Term term, std::unique_ptr<raft::SnapshotSink> sink);
  // Attempts the pending log writes, so that a power loss can interrupt them.
  void WritePending();
  [[nodiscard]] bool has_pending_writes() const { return !log_tasks_.empty(); }

  // raft::Group.
  void Propose(Payload command, raft::ProposeDone done) override;
  void ReadBarrier(raft::ReadDone done) override;
  void CallLeader(std::string request, raft::CallDone done) override;
  [[nodiscard]] raft::GroupStatus status() const override { return replica_->Describe(); }
  [[nodiscard]] bool has_leader() const override { return replica_->core().leader().has_value(); }
  void TransferLeadership(std::optional<raft::NodeId> to,
                          absl::AnyInvocable<void(absl::Status)> done) override;
  void ChangeMembership(raft::MembershipChange change, raft::ProposeDone done) override;

 private:
  struct ResetTask {
    raft::EntryId base;
    raft::WriteNumber number;
  };
  using LogTask = std::variant<raft::LogWrite, ResetTask, raft::Index>;
  struct FlushTask {};
  using ApplyTask =
      std::variant<std::vector<raft::ApplyItem>, std::unique_ptr<raft::SnapshotSink>, FlushTask>;
  using Step = void (SimProcess::*)();

  // Runs `step` after a while, unless this process has ended by then.
  void After(SimClock::Micros delay, Step step);
  [[nodiscard]] SimClock::Micros now() const { return env_.clock.now(); }
  [[nodiscard]] SimClock::Micros local_now() const { return conditions_.LocalTime(now()); }

  // The replica's thread.
  void ScheduleTurn();
  void RunScheduledTurn();
  void Turn();
  void Tick();
  // The main thread, every 100 ms.
  void Serve();

  void RenewInLog(kv::LeaseId id, absl::AnyInvocable<void(absl::StatusOr<kv::AppliedRenewal>)> done);
  void BeginSupervision() { env_.supervise(id_); }

  // The log's thread.
  void Write(raft::LogWrite write) override { AddLogTask(std::move(write)); }
  void Reset(raft::EntryId base, raft::WriteNumber number) override {
    AddLogTask(ResetTask{.base = base, .number = number});
  }
  void ReleaseUpTo(raft::Index index) override;
  void SetCommitted(raft::EntryId id) override;
  void RunIdleLogStep();
  void AddLogTask(LogTask task);
  void ScheduleLog();
  void FinishLog();
  absl::Status DoLogTasks();

  // The applier's thread.
  void Apply(std::vector<raft::ApplyItem> items) override { AddApplyTask(std::move(items)); }
  void Install(std::unique_ptr<raft::SnapshotSink> sink) override { AddApplyTask(std::move(sink)); }
  void Discard(std::unique_ptr<raft::SnapshotSink>) override {}
  void StartFlush() override;
  void AddApplyTask(ApplyTask task);
  void ScheduleApply();
  void FinishApply();
  absl::Status DoApplyTasks();
  absl::Status ApplyItems(std::vector<raft::ApplyItem>& items);
  void ReportDigests(std::uint64_t first, std::uint64_t last);

  // The streams.
  void Send(raft::NodeId to, raft::PeerMessage message) override;
  void Flush() override;
  [[nodiscard]] Link LinkTo(raft::NodeId peer) const override;
  void SendSnapshot(raft::NodeId to, raft::Term term) override;
  [[nodiscard]] bool Passes(const absl::Status& handshake) const;
  void CancelSnapshot(raft::NodeId /*to*/) override {}  // It arrives, or fails, within seconds.
  void SetPeers(std::vector<Peer> peers) override;

  const raft::NodeId id_;
  const std::uint64_t start_;
  const MemberOptions options_;
  const kv::MemberInfo info_;
  const SimEnvironment& env_;
  const Conditions& conditions_;

  std::unique_ptr<raft::SegmentedLog> log_;
  std::unique_ptr<kv::KvDatabase> database_;
  SimPeerPort peer_port_;
  std::unique_ptr<kv::Hub> hub_;
  std::vector<std::shared_ptr<kv::WatchStream>> streams_;
  kv::MemberChanges member_changes_;
  kv::Lessor lessor_{{.state = [this] { return database_->leases(); }}};
  kv::LeasePromises lease_promises_;
  kv::Publisher publisher_;
  kv::CorruptionState corruption_state_;
  kv::repair::Service repair_service_;
  raft::ReplicaMetrics metrics_;
  std::unique_ptr<raft::Replica> replica_;

  std::vector<ReplicaEvent> inbox_;
  std::vector<std::pair<raft::NodeId, raft::PeerMessage>> outbox_;  // Until Flush().
  bool turn_planned_ = false;
  std::optional<SimClock::Micros> stop_by_;
  raft::EntryId reported_flush_;
  std::shared_ptr<const kv::Members> seen_members_;
  std::uint64_t checked_at_ = 0;  // The entry after which the whole state was last compared.

  std::vector<LogTask> log_tasks_;
  bool log_busy_ = false;
  std::size_t syncing_ = SIZE_MAX;  // So many of log_tasks_ belong to the write in flight.
  bool idle_step_planned_ = false;
  SimClock::Micros last_write_ = 0;
  raft::Index applied_at_last_write_;
  RecoveryBound recovery_bound_;
  std::vector<ApplyTask> apply_tasks_;
  bool apply_busy_ = false;
  raft::Index responding_index_;
  raft::Index applied_;
  std::uint64_t snapshots_installed_ = 0;
};

}  // namespace cairn::sim
