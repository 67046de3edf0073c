#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>

#include "raft/base/rng.h"
#include "raft/base/types.h"
#include "raft/replica/ports.h"
#include "tests/sim/sim_clock.h"
#include "tests/sim/sim_net.h"
#include "tests/sim/sim_process.h"

namespace cairn::sim {

// Transfers real store snapshots in chunks. After a crash or a partition, the next attempt resumes.
class SimSnapshotTransport {
 public:
  // The process that is up on a member; null if there is none.
  using ProcessOf = std::function<std::shared_ptr<SimProcess>(raft::NodeId)>;

  SimSnapshotTransport(SimClock& clock, Rng& rng, SimNet& net, ProcessOf process_of)
      : clock_(clock), rng_(rng), net_(net), process_of_(std::move(process_of)) {}

  void Send(raft::NodeId from, raft::NodeId to, raft::Term term);
  // A transfer that its sender has given up on, and whose result it never learns. It stalls for `stall` after
  // its first piece, and yields to any other transfer.
  void SendStray(raft::NodeId from, raft::NodeId to, raft::Term term, SimClock::Micros stall);

 private:
  struct Transfer;

  std::shared_ptr<Transfer> ScheduleTransfer(raft::NodeId from, raft::NodeId to, raft::Term term);
  static void ReportResult(const Transfer& transfer, std::optional<raft::Index> index);
  void Begin(const std::shared_ptr<Transfer>& transfer);
  void SendChunk(const std::shared_ptr<Transfer>& transfer);
  void End(const std::shared_ptr<Transfer>& transfer);
  bool Admit(const Transfer& transfer);
  [[nodiscard]] bool Interrupted(const Transfer& transfer) const;

  SimClock& clock_;
  Rng& rng_;
  SimNet& net_;
  const ProcessOf process_of_;
  std::map<raft::NodeId, std::weak_ptr<Transfer>> incoming_;  // The latest transfer, by receiver.
};

}  // namespace cairn::sim
