#pragma once

#include <absl/status/status.h>

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "kv/feature/repair/protocol/repair_procedure.h"
#include "kv/model/member.h"
#include "raft/base/types.h"
#include "tests/kv/store/memory/memory_store_directory.h"
#include "tests/sim/sim_disk.h"
#include "tests/sim/sim_process.h"

namespace cairn::sim {

// The scope of a crash: the process or the whole machine.
enum class CrashKind : std::uint8_t { kProcess, kPower };

// All that a machine stores.
struct Volume {
  MemberFiles files;
  std::map<std::string, std::string> log = {};  // By file name.
  std::string store = {};                       // MemoryKv::Serialize(), or empty.
};

// One simulated machine: its persistent state (log, store, start count) and, while up, its process.
class SimMember {
 public:
  // `genesis`: the members that the cluster began with. `env` outlives this.
  SimMember(raft::NodeId id, const MemberOptions& options, kv::Members genesis, const SimEnvironment& env);
  ~SimMember();

  // Fails if the stored data is unusable. REQUIRES: !up().
  absl::Status Start();
  // Kills the process. A power loss also drops or tears unsynced writes at random. REQUIRES: up().
  void Crash(CrashKind loss);
  // REQUIRES, for these four: !up().
  void LosePower();
  void LoseStore();  // Its content is gone, and Start() reports that until StoreWasRepaired().
  void StoreWasRepaired() { store_lost_ = false; }
  [[nodiscard]] kv::repair::RepairedFiles RepairTarget();
  // As a snapshot of the block device: the store is at its last flush. REQUIRES: the member has run before.
  [[nodiscard]] Volume CopyVolume();
  // REQUIRES, for these two: !up().
  void ReplaceVolume(const Volume& volume);
  absl::Status ForceNewCluster(raft::ClusterId cluster);
  // For damage that may take the recorded commit index.
  void ClearRecoveryBound() { bound_ = {}; }
  void SetNameAndUrl(const std::string& name, const std::string& peer_url) {
    options_.name = name;
    options_.peer_url = peer_url;
  }

  // Suspends the process, like SIGSTOP followed by SIGCONT.
  void Pause(SimClock::Micros duration) { conditions_.paused_until = env_.clock.now() + duration; }
  // Sets the maximum latency of log writes.
  void SetDiskDelay(SimClock::Micros max) { conditions_.disk_max = max; }
  // Adds lasting delays to each sync of the log, and to each batch of the applier.
  void SlowDown(SimClock::Micros sync, SimClock::Micros apply) {
    conditions_.sync = sync;
    conditions_.apply = apply;
  }

  // Blocks log writes; the rest of the process keeps running.
  void StallDisk(SimClock::Micros duration) { conditions_.disk_stalled_until = env_.clock.now() + duration; }
  // Delays entries that the applier has not yet received.
  void StallApplier(SimClock::Micros duration) {
    conditions_.applier_stalled_until = env_.clock.now() + duration;
  }
  // Makes the clock run fast by `ppm`.
  void SetDrift(std::int64_t ppm);
  void JumpClock(SimClock::Micros forward) { conditions_.clock_offset += static_cast<std::int64_t>(forward); }
  // Ends all the faults above. The clock keeps its offset.
  void Repair();

  [[nodiscard]] raft::NodeId id() const { return id_; }
  // When its last pause ends, or ended.
  [[nodiscard]] SimClock::Micros awake_since() const { return conditions_.paused_until; }
  [[nodiscard]] bool paused() const { return conditions_.paused_until > env_.clock.now(); }
  [[nodiscard]] std::chrono::steady_clock::time_point local_time() const {
    return std::chrono::steady_clock::time_point(
        std::chrono::microseconds(conditions_.LocalTime(env_.clock.now())));
  }
  [[nodiscard]] bool up() const { return process_ != nullptr; }
  [[nodiscard]] std::uint64_t starts() const { return starts_; }
  [[nodiscard]] const MemberFiles& files() const { return files_; }
  [[nodiscard]] raft::SimDisk& disk() { return disk_; }
  // REQUIRES: up().
  [[nodiscard]] SimProcess& process() const;

 private:
  absl::StatusOr<raft::SegmentedLog::Opened> OpenLog();
  absl::Status Replay(const raft::LogContents& contents, kv::KvDatabase& database, raft::SegmentedLog& log);
  void EndProcess();

  const raft::NodeId id_;
  MemberOptions options_;
  const kv::Members genesis_;
  const SimEnvironment& env_;
  Conditions conditions_;
  raft::SimDisk disk_;
  kv::MemoryStoreDirectory store_directory_;
  MemberFiles files_{.incarnation = raft::Incarnation{id_.value()}};
  RecoveryBound bound_;
  std::uint64_t starts_ = 0;
  bool store_lost_ = false;
  bool log_created_ = false;             // A log was created, so a missing one means data loss.
  std::shared_ptr<SimProcess> process_;  // Shared only with events of the clock, which hold it weakly.
};

}  // namespace cairn::sim
