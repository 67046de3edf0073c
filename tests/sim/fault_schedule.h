#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tests/sim/fault_triggers.h"
#include "tests/sim/membership_faults.h"
#include "tests/sim/sim_clock.h"
#include "tests/sim/sim_member.h"

namespace cairn::sim {

class Cluster;
class ManagedCluster;

// A temporary fault. `a` and `b` depend on the kind, and select members independently of the cluster's size.
// A fault with a trigger point waits for it, and hits the member that reaches it.
struct Fault {
  enum class Kind : std::uint8_t {
    kLossyNetwork,  // Messages are dropped, duplicated, delayed and reordered.
    kCutOneWay,
    kIsolate,  // One member is partitioned from all others.
    kIsolateLeader,
    kBridge,  // Members can reach only one common member.
    kSlowLink,
    kBreakStreams,  // Messages in flight between two members are lost.
    kKill,
    kPowerLoss,
    kBlackout,     // Power is lost everywhere, within milliseconds.
    kStaleLeader,  // A leader is paused past an election, then gets stale responses and new requests.
    kPause,
    kSlowDisk,
    kStallDisk,
    kStallApplier,
    kFailingDisk,  // A write or a sync fails.
    kFullDisk,
    kDrift,
    kClockJump,
    kTransfer,
    kReplace,            // A disk is wiped, and its member is replaced.
    kMove,               // A healthy member is replaced.
    kBitRot,             // A log or a store is damaged, and the member repairs itself.
    kRestart,            // Graceful, with a leadership transfer.
    kRequestBurst,       // Many requests at once through one member.
    kRollingRestart,     // Each member restarts gracefully, without waiting for the previous one.
    kSilentDiskFault,    // A disk drops syncs or misdirects a write; its member is then replaced.
    kDemote,             // One or two voters are learners for a while.
    kFalseLossReport,    // A leader gets loss reports for messages that are only delayed.
    kLeaderlessInstall,  // A member loses its leader while it installs a snapshot, slowly.
    kStraySnapshots,     // A follower receives snapshots that it has not asked for.
    kCrashLoop,          // On a copy of a member's log: see crash_loop.h.
    kOutage,             // All members crash, and at first only one returns.
    // Only in self-managed clusters.
    kWipe,      // A host returns empty.
    kStopHost,  // Also one that waits, and for long enough to be displaced.
    kResize,
    kDuplicateName,  // Another host starts with a member's name.
    // An operator's mistakes and acts.
    kLateVolume,      // A host starts before its volume is mounted.
    kCopy,            // A copy of a member's volume starts on another host.
    kRestoredBackup,  // A backup is restored on another host, and started with the cluster's settings.
    kBrokenHost,      // A host loses its disk, and then fails at each start.
    kOperatorRemoves,
  };
  static constexpr std::size_t kKinds = 42;

  Kind kind;
  SimClock::Micros begin;
  SimClock::Micros lasts;
  std::uint64_t a;
  std::uint64_t b;
  TriggerPoint point = TriggerPoint::kAny;
};

[[nodiscard]] std::string_view NameOf(Fault::Kind kind);
[[nodiscard]] std::string ToText(const Fault& fault);

// Generates faults from a separate seed, so that skipping one does not change the others.
[[nodiscard]] std::vector<Fault> PlanFaults(std::uint64_t seed, SimClock::Micros begin, SimClock::Micros end);
// Likewise for a self-managed cluster, in which no operator changes the members.
[[nodiscard]] std::vector<Fault> PlanManagedFaults(std::uint64_t seed, SimClock::Micros begin,
                                                   SimClock::Micros end);

// Injects scheduled faults into a cluster.
class FaultSchedule {
 public:
  explicit FaultSchedule(Cluster& cluster, ManagedCluster* managed = nullptr)
      : cluster_(cluster), managed_(managed), replacement_(cluster), demotion_(cluster) {}

  // `number` identifies the fault in the trace.
  void Schedule(std::uint64_t number, const Fault& fault);
  // A member replacement may outlast the other faults.
  [[nodiscard]] bool changing_members() const;

 private:
  using Undo = SimClock::Event;

  void Inject(std::uint64_t number, const Fault& fault);
  // Returns the action that ends the fault; empty if it ends by itself.
  Undo Begin(const Fault& fault);
  Undo BeginOnNetwork(const Fault& fault);
  Undo BeginOnProcess(const Fault& fault);
  Undo BeginOnDisk(const Fault& fault);
  [[nodiscard]] std::vector<std::uint64_t> ActiveMachines() const;
  [[nodiscard]] std::uint64_t MemberAt(std::uint64_t number) const;
  // Adjusts `number` so that MemberAt() maps it to `id`.
  [[nodiscard]] std::uint64_t NumberOf(std::uint64_t id, std::uint64_t number) const;
  Undo Isolate(std::uint64_t id);
  void CheckSteppedDown(std::uint64_t id, raft::Term term, SimClock::Micros since);
  Undo Cut(std::vector<std::pair<std::uint64_t, std::uint64_t>> links);
  Undo Kill(std::uint64_t id, CrashKind loss);
  Undo BlackOut();
  Undo CrashAllAndStart(std::uint64_t id);
  Undo PauseLeader(std::uint64_t id, const Fault& fault);
  // Sends `requests` requests through the member within `duration`.
  void SendBurst(std::uint64_t id, std::uint64_t requests, SimClock::Micros duration);
  void RollingRestart(SimClock::Micros duration);
  Undo InjectSilentDiskFault(std::uint64_t id, bool forgets);
  Undo Demote(const Fault& fault);
  Undo ReportFalseLosses(std::uint64_t peer);
  Undo SendStraySnapshots(const Fault& fault);

  Cluster& cluster_;
  ManagedCluster* const managed_;
  Replacement replacement_;
  Demotion demotion_;
};

}  // namespace cairn::sim
