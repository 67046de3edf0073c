#include "tests/sim/fault_schedule.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "raft/base/assert.h"
#include "raft/base/rng.h"
#include "raft/base/status.h"
#include "raft/core/core_state.h"
#include "tests/sim/cluster.h"
#include "tests/sim/crash_loop.h"
#include "tests/sim/managed/managed_cluster.h"
#include "tests/sim/sim_clock.h"

namespace cairn::sim {
namespace {

using raft::NodeId;

// A leader checks its quorum once per election timeout: allow two, plus a margin.
constexpr SimClock::Micros kStepDownTimeout = 1'200 * kMillisecond;

struct KindOfFault {
  std::string_view name;
  std::uint64_t weight;  // How often it is drawn,
  std::uint64_t aimed;   // and how often for a moment.
};
constexpr std::array<KindOfFault, Fault::kKinds> kKinds = {{{"weather", 8, 0},
                                                            {"cut-one-way", 6, 3},
                                                            {"isolate", 5, 6},
                                                            {"isolate-leader", 5, 3},
                                                            {"bridge", 3, 2},
                                                            {"slow-link", 4, 2},
                                                            {"break-streams", 5, 3},
                                                            {"kill", 7, 8},
                                                            {"power-loss", 7, 12},
                                                            {"blackout", 2, 6},
                                                            {"sleeper", 4, 6},
                                                            {"pause", 6, 4},
                                                            {"slow-disk", 4, 2},
                                                            {"stall-disk", 3, 4},
                                                            {"stall-applier", 3, 2},
                                                            {"failing-disk", 3, 3},
                                                            {"full-disk", 2, 1},
                                                            {"drift", 3, 0},
                                                            {"leap", 2, 2},
                                                            {"transfer", 6, 4},
                                                            {"replace", 2, 0},
                                                            {"move", 2, 0},
                                                            {"rot", 4, 4},
                                                            {"restart", 4, 2},
                                                            {"rush", 4, 2},
                                                            {"rolling", 2, 1},
                                                            {"lying-disk", 2, 2},
                                                            {"demote", 6, 6},
                                                            {"false-alarm", 2, 0},
                                                            {"stranded", 0, 2},
                                                            {"stray-snapshot", 3, 3},
                                                            {"crash-loop", 4, 3},
                                                            {"outage", 2, 2},
                                                            {"wipe", 0, 0},
                                                            {"stop-host", 0, 0},
                                                            {"resize", 0, 0},
                                                            {"duplicate-name", 0, 0},
                                                            {"late-volume", 0, 0},
                                                            {"copy", 0, 0},
                                                            {"restored-backup", 0, 0},
                                                            {"broken-host", 0, 0},
                                                            {"operator-removes", 0, 0}}};

constexpr std::array<std::string_view, kTriggerPointCount> kTriggerPointNames = {
    "at any time",
    "when one votes",
    "when one leads",
    "when one takes entries",
    "when one commits",
    "when one confirms reads",
    "when members change",
    "when one sends a snapshot",
    "when one installs a snapshot",
    "when one flushes its state",
    "when one releases its log"};

Fault::Kind DrawKind(Rng& rng, std::uint64_t KindOfFault::* weight) {
  std::uint64_t weights = 0;
  for (const KindOfFault& kind : kKinds) weights += kind.*weight;
  std::uint64_t dice = rng.Below(weights);
  std::size_t kind = 0;
  for (; dice >= kKinds.at(kind).*weight; ++kind) dice -= kKinds.at(kind).*weight;
  return static_cast<Fault::Kind>(kind);
}

Fault DrawFault(Rng& rng, SimClock::Micros begin, SimClock::Micros longest, bool aimed) {
  Fault fault{.kind = DrawKind(rng, aimed ? &KindOfFault::aimed : &KindOfFault::weight),
              .begin = begin,
              .lasts = rng.Between(5 * kMillisecond, rng.Chance(1, 4) ? longest : longest / 4),
              .a = rng.Next(),
              .b = rng.Next()};
  if (aimed) fault.point = static_cast<TriggerPoint>(rng.Between(1, kTriggerPointCount - 1));
  if (aimed && fault.kind == Fault::Kind::kStraySnapshots) fault.point = TriggerPoint::kAppendsEntries;
  if (fault.kind == Fault::Kind::kLeaderlessInstall) {
    fault.point = TriggerPoint::kInstallsSnapshot;
    fault.b = 0;  // At once: an installation is over within a millisecond.
  }
  return fault;
}

SimClock::Micros DurationOf(Fault::Kind kind, Rng& rng) {
  using enum Fault::Kind;
  if (kind == kBrokenHost) return 25 * kSecond;  // Long enough for the backoff to show.
  if (kind == kCopy || kind == kRestoredBackup) return rng.Below(25 * kSecond);
  return rng.Below(kind == kStopHost || kind == kLateVolume ? 16 * kSecond : 2 * kSecond);
}

}  // namespace

std::string_view NameOf(Fault::Kind kind) { return kKinds.at(static_cast<std::size_t>(kind)).name; }

std::string ToText(const Fault& fault) {
  return fmt::format("{:>8.3f} s  {:<14} for {:.3f} s, {}", static_cast<double>(fault.begin) / 1e6,
                     NameOf(fault.kind), static_cast<double>(fault.lasts) / 1e6,
                     kTriggerPointNames.at(static_cast<std::size_t>(fault.point)));
}

std::vector<Fault> PlanFaults(std::uint64_t seed, SimClock::Micros begin, SimClock::Micros end) {
  Rng rng(seed);
  std::vector<Fault> faults;
  // Some storms are so dense that a fault meets what the one before it has begun; others let it be finished.
  const bool dense = rng.Chance(1, 2);
  const SimClock::Micros longest_pause = dense ? kSecond : 3 * kSecond;
  const SimClock::Micros longest = dense ? 2 * kSecond : 8 * kSecond;
  while (true) {
    begin += rng.Between(10 * kMillisecond, longest_pause);
    if (begin >= end) return faults;
    faults.push_back(DrawFault(rng, begin, longest, rng.Chance(1, 2)));
  }
}

std::vector<Fault> PlanManagedFaults(std::uint64_t seed, SimClock::Micros begin, SimClock::Micros end) {
  using enum Fault::Kind;
  constexpr std::array kExcluded = {kReplace, kMove, kBitRot, kSilentDiskFault, kDemote, kCrashLoop};
  constexpr std::array kAdded = {kWipe,   kWipe,           kWipe,       kWipe,           kResize,
                                 kResize, kResize,         kStopHost,   kDuplicateName,  kLateVolume,
                                 kCopy,   kRestoredBackup, kBrokenHost, kOperatorRemoves};
  Rng rng(~seed);
  // A change needs a leader for seconds, so most periods get only a part of the usual faults.
  const std::uint64_t one_in = rng.Between(1, 4);
  std::vector<Fault> faults;
  for (const Fault& fault : PlanFaults(seed, begin, end)) {
    if (std::ranges::count(kExcluded, fault.kind) == 0 && rng.Chance(1, one_in)) faults.push_back(fault);
  }
  for (; begin < end; begin += rng.Below(3 * kSecond)) {
    const Fault::Kind kind = kAdded.at(rng.Below(kAdded.size()));
    faults.push_back(
        {.kind = kind, .begin = begin, .lasts = DurationOf(kind, rng), .a = rng.Next(), .b = rng.Next()});
  }
  std::ranges::stable_sort(faults, {}, &Fault::begin);
  return faults;
}

void FaultSchedule::Schedule(std::uint64_t number, const Fault& fault) {
  const SimClock::Micros now = cluster_.clock().now();
  cluster_.clock().After(fault.begin - std::min(fault.begin, now), [this, number, fault] {
    if (fault.point == TriggerPoint::kAny) return Inject(number, fault);
    cluster_.triggers().WaitFor(fault.point, fault.b % (4 * kMillisecond), [this, number, fault](NodeId id) {
      Fault aimed = fault;
      aimed.a = NumberOf(id.value(), fault.a);
      Inject(number, aimed);
    });
  });
}

void FaultSchedule::Inject(std::uint64_t number, const Fault& fault) {
  const auto note = [this, number, kind = fault.kind](std::uint64_t ends) {
    cluster_.trace().Add(cluster_.clock().now(), TraceEvent::kFault, number, static_cast<std::uint64_t>(kind),
                         ends);
  };
  note(0);
  Undo undo = Begin(fault);
  if (!undo) return;
  cluster_.clock().After(fault.lasts, [note, undo = std::move(undo)]() mutable {
    note(1);
    undo();
  });
}

std::vector<std::uint64_t> FaultSchedule::ActiveMachines() const {
  std::vector<std::uint64_t> there;
  for (std::uint64_t id = 1; id <= cluster_.size(); ++id) {
    if (!cluster_.IsRetired(id)) there.push_back(id);
  }
  return there;
}

std::uint64_t FaultSchedule::MemberAt(std::uint64_t number) const {
  const std::vector<std::uint64_t> there = ActiveMachines();
  return there.at(number % there.size());
}

std::uint64_t FaultSchedule::NumberOf(std::uint64_t id, std::uint64_t number) const {
  const std::vector<std::uint64_t> there = ActiveMachines();
  const auto place = std::ranges::find(there, id) - there.begin();
  return number / 2 / there.size() * there.size() + static_cast<std::uint64_t>(place);
}

FaultSchedule::Undo FaultSchedule::Begin(const Fault& fault) {
  if (fault.kind >= Fault::Kind::kWipe) return managed_->Inject(fault);
  if (fault.kind <= Fault::Kind::kBreakStreams) return BeginOnNetwork(fault);
  if (fault.kind <= Fault::Kind::kPause) return BeginOnProcess(fault);
  if (fault.kind <= Fault::Kind::kFullDisk) return BeginOnDisk(fault);
  const std::uint64_t victim = MemberAt(fault.a);
  SimMember& member = cluster_.member(victim);
  switch (fault.kind) {
    case Fault::Kind::kDrift:  // Up to 2 %: a hundred times what is sold as broken.
      member.SetDrift(static_cast<std::int64_t>(fault.b % 40'001) - 20'000);
      return [&member] { member.SetDrift(0); };
    case Fault::Kind::kClockJump:
      member.JumpClock(fault.b % (20 * kSecond));
      return {};
    case Fault::Kind::kTransfer:
      if (const auto leader = cluster_.Leader()) {
        cluster_.process(*leader).TransferLeadership(NodeId{victim}, [](const absl::Status&) {});
      }
      return {};
    case Fault::Kind::kBitRot:
      if (!changing_members() && member.up()) cluster_.repairer().DamageAtRandom(victim);
      return {};
    case Fault::Kind::kMove:
      if (!changing_members() && member.up()) replacement_.Move(victim);
      return {};
    case Fault::Kind::kRequestBurst:
      SendBurst(victim, 10 + fault.b % 40, 50 * kMillisecond);
      return {};
    case Fault::Kind::kRestart:
      if (member.up()) member.process().Stop();
      return {};
    case Fault::Kind::kRollingRestart:
      RollingRestart(fault.lasts);
      return {};
    case Fault::Kind::kSilentDiskFault:
      return InjectSilentDiskFault(victim, fault.b % 2 == 0);
    case Fault::Kind::kDemote:
      return Demote(fault);
    case Fault::Kind::kFalseLossReport:
      return ReportFalseLosses(victim);
    case Fault::Kind::kLeaderlessInstall:
      member.StallApplier(fault.lasts);
      return Isolate(victim);
    case Fault::Kind::kStraySnapshots:
      return SendStraySnapshots(fault);
    case Fault::Kind::kCrashLoop:
      if (!changing_members() && member.up()) RunCrashLoop(member.disk(), fault.b);
      return {};
    case Fault::Kind::kOutage:
      return CrashAllAndStart(victim);
    default:  // kReplace
      if (!changing_members()) replacement_.Replace(victim);
      return {};
  }
}

bool FaultSchedule::changing_members() const {
  return replacement_.busy() || demotion_.busy() || cluster_.repairer().busy();
}

void FaultSchedule::RollingRestart(SimClock::Micros duration) {
  const std::vector<std::uint64_t> members = ActiveMachines();
  for (std::size_t i = 0; i < members.size(); ++i) {
    cluster_.triggers().After(duration * i / members.size(), [this, id = members[i]] {
      if (cluster_.member(id).up()) cluster_.process(id).Stop();
    });
  }
}

// Acknowledged writes may be lost, so the member must not vote with this disk. However the process ends, the
// machine stays down until it is inspected: it starts or reports the damage, and is replaced.
FaultSchedule::Undo FaultSchedule::InjectSilentDiskFault(std::uint64_t id, bool forgets) {
  SimMember& member = cluster_.member(id);
  if (changing_members() || !member.up()) return {};
  replacement_.Reserve();
  cluster_.DisableRestart(id);
  cluster_.oracle().storage().MarkDiskFaulty(NodeId{id});
  if (forgets) {
    member.disk().LoseSyncs();
  } else {
    member.disk().MisdirectNextWrite();
  }
  return [this, id, &member] {
    if (member.up()) cluster_.Crash(id, CrashKind::kPower);
    member.disk().Repair();
    member.ClearRecoveryBound();
    const absl::Status status = member.Start();
    CAIRN_ASSERT(status.ok() || absl::IsDataLoss(status), "member {}, whose disk lied: {}", id,
                 MessageOf(status));
    replacement_.Replace(id);
  };
}

FaultSchedule::Undo FaultSchedule::Demote(const Fault& fault) {
  const auto leader = cluster_.Leader();
  if (changing_members() || !leader) return {};
  demotion_.Begin(*leader, {MemberAt(fault.b), MemberAt(fault.a)});
  // So that a change is in one log alone.
  if (cluster_.rng().Chance(1, 3)) {
    cluster_.triggers().After(cluster_.rng().Below(8 * kMillisecond), [this, leader, lasts = fault.lasts] {
      cluster_.clock().After(lasts, Isolate(*leader));
    });
  }
  return [this] { demotion_.End(); };
}

// As when the queue to a peer is full for a moment. The leader probes, and responses to earlier appends still
// come.
FaultSchedule::Undo FaultSchedule::ReportFalseLosses(std::uint64_t peer) {
  const auto leader = cluster_.Leader();
  if (!leader || leader == peer) return {};
  cluster_.net().SetLinkQuality(
      {.duplicated_per_mille = 100, .delay_min = 100, .delay_max = 20 * kMillisecond});
  SendBurst(*leader, 20, 50 * kMillisecond);
  for (int alarm = 0; alarm < 4; ++alarm) {
    cluster_.triggers().After(cluster_.rng().Below(80 * kMillisecond), [this, leader, peer] {
      if (!cluster_.member(*leader).up()) return;
      cluster_.process(*leader).Post(
          [peer](raft::Replica& replica) { replica.OnPeerUnreachable(NodeId{peer}); });
    });
  }
  return [this] { cluster_.net().SetLinkQuality({}); };
}

FaultSchedule::Undo FaultSchedule::SendStraySnapshots(const Fault& fault) {
  const auto leader = cluster_.Leader();
  if (!leader) return {};
  std::vector<std::uint64_t> followers = cluster_.Members();
  std::erase(followers, *leader);
  if (followers.empty()) return {};
  const NodeId from{*leader};
  const NodeId to{followers[cluster_.rng().Below(followers.size())]};
  const raft::Term term = cluster_.process(*leader).replica().core().term();
  if (fault.point == TriggerPoint::kAny) {  // The log overtakes the snapshot.
    cluster_.snapshots().SendStray(from, to, term, fault.b % (3 * kSecond));
    return {};
  }
  // Two snapshots overtake the log or its commit index. A paused follower finds both at once.
  cluster_.net().SlowDown(from, to, 200 * kMillisecond);
  if (cluster_.rng().Chance(1, 2)) {
    cluster_.member(to.value()).Pause(150 * kMillisecond);
    SendBurst(*leader, 20, 50 * kMillisecond);
  }
  cluster_.snapshots().SendStray(from, to, term, 0);
  cluster_.triggers().After(60 * kMillisecond,
                            [this, from, to, term] { cluster_.snapshots().SendStray(from, to, term, 0); });
  return [this, from, to] { cluster_.net().SlowDown(from, to, 0); };
}

FaultSchedule::Undo FaultSchedule::Cut(std::vector<std::pair<std::uint64_t, std::uint64_t>> links) {
  for (const auto& [from, to] : links) cluster_.net().Cut(NodeId{from}, NodeId{to});
  return [this, links = std::move(links)] {
    for (const auto& [from, to] : links) cluster_.net().Reconnect(NodeId{from}, NodeId{to});
  };
}

FaultSchedule::Undo FaultSchedule::BeginOnNetwork(const Fault& fault) {
  SimNet& net = cluster_.net();
  const std::uint64_t a = MemberAt(fault.a);
  const std::uint64_t b = MemberAt(fault.b);
  std::vector<std::pair<std::uint64_t, std::uint64_t>> links;
  switch (fault.kind) {
    case Fault::Kind::kLossyNetwork:
      net.SetLinkQuality({.lost_per_mille = fault.a % 200,
                          .duplicated_per_mille = fault.b % 100,
                          .delay_min = 100,
                          .delay_max = 500 + fault.a / 7 % 60'000});
      return [&net] { net.SetLinkQuality({}); };
    case Fault::Kind::kCutOneWay:
      return Cut({{a, b}});
    case Fault::Kind::kSlowLink:
      net.SlowDown(NodeId{a}, NodeId{b}, 10 * kMillisecond + fault.a % (300 * kMillisecond));
      return [&net, a, b] { net.SlowDown(NodeId{a}, NodeId{b}, 0); };
    case Fault::Kind::kBreakStreams:
      cluster_.BreakStreams(a, b);
      return {};
    case Fault::Kind::kBridge:
      for (std::uint64_t one = 1; one <= cluster_.size(); ++one) {
        for (std::uint64_t two = 1; two <= cluster_.size(); ++two) {
          if (one != two && one != a && two != a) links.emplace_back(one, two);
        }
      }
      return Cut(std::move(links));
    case Fault::Kind::kIsolateLeader:
      return Isolate(cluster_.Leader().value_or(a));
    default:
      return Isolate(a);
  }
}

FaultSchedule::Undo FaultSchedule::Isolate(std::uint64_t id) {
  std::vector<std::pair<std::uint64_t, std::uint64_t>> links;
  for (std::uint64_t other = 1; other <= cluster_.size(); ++other) {
    if (other == id) continue;
    links.emplace_back(id, other);
    links.emplace_back(other, id);
  }
  const bool leads = cluster_.member(id).up() && cluster_.process(id).replica().core().is_leader();
  // Entries that it accepts now reach no other member.
  if (leads) SendBurst(id, 20, 100 * kMillisecond);
  const raft::Term term = leads ? cluster_.process(id).replica().core().term() : raft::Term{};
  return [this, id, term, since = cluster_.clock().now(), mend = Cut(std::move(links))]() mutable {
    if (term > raft::Term{}) CheckSteppedDown(id, term, since);
    mend();
  };
}

void FaultSchedule::CheckSteppedDown(std::uint64_t id, raft::Term term, SimClock::Micros since) {
  const SimMember& member = cluster_.member(id);
  for (std::uint64_t other = 1; other <= cluster_.size(); ++other) {
    if (other != id && cluster_.net().Connected(NodeId{other}, NodeId{id})) return;  // All was healed.
  }
  if (demotion_.busy()) return;  // It may have been the only voter until a moment ago.
  // A process that was paused has had less time.
  const SimClock::Micros awake = cluster_.clock().now() - std::max(since, member.awake_since());
  if (!member.up() || cluster_.clock().now() < member.awake_since() || awake < kStepDownTimeout) return;
  const raft::Core& core = member.process().replica().core();
  const auto excused =
      static_cast<SimClock::Micros>(raft::Inspect(core).options.reconnect_ticks) * 10 * kMillisecond;
  if (awake < kStepDownTimeout + excused) return;
  CAIRN_ASSERT(!core.is_leader() || core.term() != term || core.status().config.voters.size() == 1,
               "member {} heard nobody for {} us, and leads on in term {}", id, awake, term);
}

FaultSchedule::Undo FaultSchedule::Kill(std::uint64_t id, CrashKind loss) {
  if (cluster_.member(id).up()) cluster_.Crash(id, loss);
  return [this, id] { cluster_.Start(id); };
}

// One after the other: what the first was about to write, the last may have had from it.
FaultSchedule::Undo FaultSchedule::BlackOut() {
  for (std::uint64_t id = 1; id <= cluster_.size(); ++id) {
    cluster_.triggers().After(cluster_.rng().Below(4 * kMillisecond), [this, id] {
      if (cluster_.member(id).up()) cluster_.Crash(id, CrashKind::kPower);
    });
  }
  return [this] { cluster_.StartAll(); };
}

FaultSchedule::Undo FaultSchedule::CrashAllAndStart(std::uint64_t id) {
  for (const std::uint64_t each : ActiveMachines()) {
    if (cluster_.member(each).up())
      cluster_.Crash(each, cluster_.rng().Chance(1, 2) ? CrashKind::kPower : CrashKind::kProcess);
  }
  cluster_.Start(id);
  return [this] { cluster_.StartAll(); };
}

FaultSchedule::Undo FaultSchedule::PauseLeader(std::uint64_t id, const Fault& fault) {
  SimNet& net = cluster_.net();
  const std::uint64_t machines = cluster_.size();
  for (std::uint64_t other = 1; other <= machines; ++other) {
    if (other != id) net.SlowDown(NodeId{other}, NodeId{id}, 200 * kMillisecond + fault.b % kSecond);
  }
  cluster_.member(id).Pause(100 * kMillisecond + fault.b / 1024 % kSecond);
  SendBurst(id, 40, 2 * kSecond);
  return [&net, id, machines] {
    for (std::uint64_t other = 1; other <= machines; ++other) net.SlowDown(NodeId{other}, NodeId{id}, 0);
  };
}

void FaultSchedule::SendBurst(std::uint64_t id, std::uint64_t requests, SimClock::Micros duration) {
  for (; requests > 0; --requests) {
    cluster_.triggers().After(cluster_.rng().Below(duration), [this, id] {
      const std::string key = fmt::format("k{:02}", cluster_.rng().Below(16));
      if (cluster_.rng().Chance(1, 2)) {
        cluster_.Read(id, key);
      } else {
        cluster_.Put(id, key);
      }
    });
  }
}

FaultSchedule::Undo FaultSchedule::BeginOnProcess(const Fault& fault) {
  const std::uint64_t victim = MemberAt(fault.a);
  switch (fault.kind) {
    case Fault::Kind::kKill:
      return Kill(victim, CrashKind::kProcess);
    case Fault::Kind::kPowerLoss:
      return Kill(victim, CrashKind::kPower);
    case Fault::Kind::kBlackout:
      return BlackOut();
    case Fault::Kind::kStaleLeader:
      return PauseLeader(fault.point == TriggerPoint::kAny ? cluster_.Leader().value_or(victim) : victim,
                         fault);
    default:
      cluster_.member(victim).Pause(fault.lasts);
      return {};
  }
}

FaultSchedule::Undo FaultSchedule::BeginOnDisk(const Fault& fault) {
  SimMember& member = cluster_.member(MemberAt(fault.a));
  raft::SimDisk& disk = member.disk();
  switch (fault.kind) {
    case Fault::Kind::kSlowDisk:
      member.SetDiskDelay(50 * kMillisecond + fault.b % (550 * kMillisecond));
      return [&member] { member.SetDiskDelay(2 * kMillisecond); };
    case Fault::Kind::kStallDisk:
      member.StallDisk(fault.lasts);
      return {};
    case Fault::Kind::kStallApplier:
      member.StallApplier(fault.lasts);
      return {};
    case Fault::Kind::kFailingDisk:
      disk.FailAt(disk.operations_begun() + fault.b % 8, absl::UnavailableError("Input/output error"));
      return {};
    default:  // kFullDisk
      disk.SetCapacity(disk.UsedBytes() + fault.b % 40'000);
      return [&disk] { disk.Repair(); };
  }
}

}  // namespace cairn::sim
