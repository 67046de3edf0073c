#pragma once

#include <absl/status/status.h>

#include <cstdint>
#include <memory>

#include "kv/integrity/repair/recovery.h"
#include "kv/model/member.h"
#include "raft/base/types.h"
#include "tests/kv/store/memory/memory_home.h"
#include "tests/sim/sim_disk.h"
#include "tests/sim/sim_process.h"

namespace cairn::sim {

// What dies: a process, or the machine under it.
enum class Loss : std::uint8_t { kProcess, kPower };

// One machine of the simulated cluster: what survives a crash (the log's disk, the store's, the number of
// starts) and the process on it, while it is up.
class SimMember {
 public:
  // `genesis`: the members that the cluster began with. `world` outlives this.
  SimMember(raft::NodeId id, const MemberOptions& options, kv::Members genesis, const World& world);
  ~SimMember();

  // An error: what is on the disk cannot be used. REQUIRES: !up().
  absl::Status Start();
  // The process dies; with the power, what was not synced is lost in a way drawn by chance, and a write may
  // be torn. REQUIRES: up().
  void Crash(Loss loss);
  // REQUIRES, for these four: !up().
  void LosePower();
  void LoseStore();  // Its content is gone, and Start() reports that until StoreWasRepaired().
  void StoreWasRepaired() { store_lost_ = false; }
  [[nodiscard]] kv::repair::Target RepairTarget();
  // At its next start it finds its store in the format before today's. REQUIRES: it has been up.
  void UpgradeAtNextStart() { upgrades_ = true; }

  // SIGSTOP: nothing happens in the process for so long; then it goes on as if nothing had been.
  void Pause(SimClock::Micros duration) { conditions_.paused_until = world_.clock.now() + duration; }
  // From now on a write of the log may take so long.
  void SetDiskDelay(SimClock::Micros max) { conditions_.disk_max = max; }
  // The log's disk answers nothing for so long (R27); everything else goes on.
  void StallDisk(SimClock::Micros duration) {
    conditions_.disk_stalled_until = world_.clock.now() + duration;
  }
  // What is not yet with the applier is not applied for so long.
  void StallApplier(SimClock::Micros duration) {
    conditions_.applier_stalled_until = world_.clock.now() + duration;
  }
  // From now on its clock is so much too fast.
  void SetDrift(std::int64_t ppm);
  void LeapClock(SimClock::Micros forward) { conditions_.gained += static_cast<std::int64_t>(forward); }
  // Everything above ends, but for what a clock has gained.
  void Repair();

  [[nodiscard]] raft::NodeId id() const { return id_; }
  // When its last pause ends, or ended.
  [[nodiscard]] SimClock::Micros awake_since() const { return conditions_.paused_until; }
  [[nodiscard]] bool up() const { return process_ != nullptr; }
  [[nodiscard]] std::uint64_t starts() const { return starts_; }
  [[nodiscard]] raft::SimDisk& disk() { return disk_; }
  // REQUIRES: up().
  [[nodiscard]] SimProcess& process() const;

 private:
  const raft::NodeId id_;
  const MemberOptions options_;
  const kv::Members genesis_;
  const World& world_;
  Conditions conditions_;
  raft::SimDisk disk_;
  kv::MemoryHome home_;
  std::uint64_t starts_ = 0;
  bool upgrades_ = false;
  bool store_lost_ = false;
  bool complete_ = false;                // A log was begun: that it is gone would be a loss.
  std::shared_ptr<SimProcess> process_;  // Shared only with events of the clock, which hold it weakly.
};

}  // namespace cairn::sim
