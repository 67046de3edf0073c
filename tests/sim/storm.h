#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tests/sim/demotion.h"
#include "tests/sim/lookout.h"
#include "tests/sim/replacement.h"
#include "tests/sim/sim_clock.h"
#include "tests/sim/sim_member.h"

namespace cairn::sim {

class Cluster;

// One thing that goes wrong, for a while. What the numbers mean depends on the kind; a member is named by a
// number that fits any cluster. One with a moment waits for it, and meets the member that does that.
struct Fault {
  enum class Kind : std::uint8_t {
    kWeather,    // Messages are lost, doubled, late and out of order.
    kCutOneWay,  // One member does not hear another.
    kIsolate,    // One member hears and reaches nobody.
    kIsolateLeader,
    kBridge,  // One member reaches everybody, and the others only it.
    kSlowLink,
    kBreakStreams,  // What is on its way between two is lost.
    kKill,
    kPowerLoss,
    kBlackout,  // Power is lost everywhere, within milliseconds.
    kSleeper,   // A leader is frozen past an election, and wakes to late answers and new requests.
    kPause,
    kSlowDisk,
    kStallDisk,
    kStallApplier,
    kFailingDisk,  // A write or a sync fails.
    kFullDisk,
    kDrift,
    kLeap,  // A clock jumps ahead.
    kTransfer,
    kReplace,  // A disk is wiped, and another member takes the place.
    kMove,     // So it does while the old one is well.
    kRot,      // A log or a store is damaged, and the member repairs itself.
    kRestart,  // Planned: requests are finished, the lead is handed over.
    kRush,     // Many requests at once through one member.
    kRolling,  // A planned restart of every member, one after the other: in a hurry, before the last is back.
    kLying,    // A disk forgets what it said was synced, or writes to the wrong place; then it is replaced.
    kDemote,   // One or two voters are learners for a while.
    kFalseAlarm,      // A leader is told that messages were lost which are only late.
    kStranded,        // A member loses its leader while it installs a snapshot, slowly.
    kStraySnapshots,  // A follower receives snapshots that it has not asked for.
    kCrashLoop,       // On a copy of a member's log: see crash_loop.h.
  };
  static constexpr std::size_t kKinds = 32;

  Kind kind;
  SimClock::Micros begin;
  SimClock::Micros lasts;
  std::uint64_t a;
  std::uint64_t b;
  Moment moment = Moment::kAny;
};

[[nodiscard]] std::string_view NameOf(Fault::Kind kind);
[[nodiscard]] std::string InWords(const Fault& fault);

// Faults drawn from a seed of their own, so that one can be left out and the others stay what they are.
[[nodiscard]] std::vector<Fault> PlanFaults(std::uint64_t seed, SimClock::Micros begin, SimClock::Micros end);

// Lets faults happen to a cluster.
class Storm {
 public:
  explicit Storm(Cluster& cluster) : cluster_(cluster), replacement_(cluster), demotion_(cluster) {}

  // `number`: which one it is, for the trace.
  void Plan(std::uint64_t number, const Fault& fault);
  // A machine that was lost may still be being replaced when all else is repaired.
  [[nodiscard]] bool changing_members() const;

 private:
  using Undo = SimClock::Event;

  void Strike(std::uint64_t number, const Fault& fault);
  // What ends the fault; empty if it ends by itself.
  Undo Begin(const Fault& fault);
  Undo BeginOnNetwork(const Fault& fault);
  Undo BeginOnProcess(const Fault& fault);
  Undo BeginOnDisk(const Fault& fault);
  [[nodiscard]] std::vector<std::uint64_t> There() const;
  [[nodiscard]] std::uint64_t MemberAt(std::uint64_t number) const;
  // A number like `number` that names the member.
  [[nodiscard]] std::uint64_t NumberOf(std::uint64_t id, std::uint64_t number) const;
  Undo Isolate(std::uint64_t id);
  void CheckResigned(std::uint64_t id, raft::Term term, SimClock::Micros since);
  Undo Cut(std::vector<std::pair<std::uint64_t, std::uint64_t>> links);
  Undo Kill(std::uint64_t id, Loss loss);
  Undo BlackOut();
  Undo Sleep(std::uint64_t id, const Fault& fault);
  // So many requests through the member, within that time.
  void Rush(std::uint64_t id, std::uint64_t requests, SimClock::Micros duration);
  void RestartInTurn(SimClock::Micros duration);
  Undo Lie(std::uint64_t id, bool forgets);
  Undo Demote(const Fault& fault);
  Undo RaiseFalseAlarms(std::uint64_t peer);
  Undo SendStraySnapshots(const Fault& fault);

  Cluster& cluster_;
  Replacement replacement_;
  Demotion demotion_;
};

}  // namespace cairn::sim
