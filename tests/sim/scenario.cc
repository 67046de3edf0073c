#include "tests/sim/scenario.h"

#include <fmt/format.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <memory>
#include <utility>
#include <vector>

#include "raft/base/assert.h"
#include "raft/base/join_text.h"
#include "tests/sim/cluster.h"
#include "tests/sim/disaster.h"
#include "tests/sim/edge_workload.h"
#include "tests/sim/holder.h"
#include "tests/sim/managed/managed_cluster.h"
#include "tests/sim/sim_clock.h"
#include "tests/sim/slow_run.h"

namespace cairn::sim {
namespace {

constexpr SimClock::Micros kFaultPeriod = 45 * kSecond;
constexpr SimClock::Micros kRound = 60 * kSecond;  // At most: a storm, and a calm that is over in time.
constexpr int kClients = 4;
constexpr int kWatchers = 3;

// What an assertion needs to tell how it came to that. Set while a scenario is played.
Cluster* g_playing = nullptr;

void PrintMembers(Cluster& cluster) {
  for (std::uint64_t id = 1; id <= cluster.size(); ++id) {
    if (!cluster.member(id).up()) continue;
    const raft::CoreState& state = raft::Inspect(cluster.process(id).replica().core());
    fmt::print(stderr,
               "member {}{}: term {}, commit {}, last {} of term {}; voters [{}], outgoing [{}] since {}\n",
               id, state.as_leader() != nullptr ? " (leads)" : "", state.term, state.log.commit(),
               state.log.last().index, state.log.last().term, JoinText(state.config().voters, " "),
               JoinText(state.config().outgoing, " "), state.configs.last_changed());
  }
}

// The process is lost, so this may do what a handler otherwise must not.
void PrintFailureContext(int /*signal*/) {
  if (g_playing == nullptr) return;
  Cluster& cluster = *std::exchange(g_playing, nullptr);
  std::fprintf(stderr, "The last that happened, in seconds of the simulation:\n%s",
               cluster.trace().Last(60).c_str());
  PrintMembers(cluster);
}

MemberOptions OptionsOf(std::uint64_t seed) {
  MemberOptions options = Cluster::SmallOptions();
  // With a small ring, watches catch up from the store.
  if (seed % 4 < 2) options.watch.ring_bytes = options.watch.idle_ring_bytes = 8 << 10;
  // Most transactions then span several batches, and a flush can fall between them.
  if (seed % 5 < 2) options.database.batch_bytes = 128;
  if (seed % 4 == 0) options.replica.core.max_append_entries = 2;
  if (seed % 4 == 3) options.replica.core.reconnect_ticks = 5 * options.replica.core.election_ticks;
  if (seed % 2 == 0) return options;
  // Every other seed has batches of the usual size.
  options.replica.core.max_append_entries = 4096;
  options.replica.core.max_committed_bytes = 4 << 20;
  options.replica.max_sent_bytes = 8 << 20;
  options.replica.snapshot_count = 400;
  options.replica.margin_entries = 200;
  return options;
}

void HealAndVerify(Cluster& cluster, const FaultSchedule& schedule, std::uint64_t round) {
  cluster.Heal();
  CAIRN_ASSERT(cluster.RunUntil([&] { return !schedule.changing_members(); }, 20 * kSecond),
               "a change of members is not over 20 s after all faults ended");
  cluster.HealAndCheck();
  cluster.trace().Add(cluster.clock().now(), TraceEvent::kHealed, round);
}

using TraceFile = std::unique_ptr<std::FILE, int (*)(std::FILE*)>;

TraceFile OpenTrace(const Scenario& scenario) {
  return {scenario.trace.empty() ? nullptr : std::fopen(scenario.trace.c_str(), "w"), &std::fclose};
}

ScenarioResult RunSlowScenario(const Scenario& scenario) {
  Cluster cluster(SlowRunOptions(scenario.seed, scenario.members));
  const TraceFile file = OpenTrace(scenario);
  cluster.trace().WriteTo(file.get());
  g_playing = &cluster;
  const auto before = std::signal(SIGABRT, &PrintFailureContext);
  RunSlowly(cluster);
  std::signal(SIGABRT, before);
  g_playing = nullptr;
  return {.hash = cluster.trace().hash(),
          .duration = cluster.clock().now(),
          .requests = cluster.oracle().counts().writes + cluster.oracle().counts().reads};
}

}  // namespace

std::vector<Fault> FaultsOf(const Scenario& scenario) {
  std::vector<Fault> faults;
  if (scenario.slow) return faults;
  for (SimClock::Micros begin = 0; begin < scenario.duration; begin += kRound) {
    const std::uint64_t round = begin / kRound;
    const std::vector<Fault> more = (scenario.self_managed ? PlanManagedFaults : PlanFaults)(
        scenario.seed * 1'000'003 + round, begin + kSecond, begin + kFaultPeriod);
    faults.insert(faults.end(), more.begin(), more.end());
  }
  return faults;
}

ScenarioResult RunScenario(const Scenario& scenario) {
  if (scenario.slow) return RunSlowScenario(scenario);
  Cluster cluster({.members = scenario.members, .seed = scenario.seed, .member = OptionsOf(scenario.seed)});
  const TraceFile file = OpenTrace(scenario);
  cluster.trace().WriteTo(file.get());
  g_playing = &cluster;
  const auto before = std::signal(SIGABRT, &PrintFailureContext);
  const auto managed = scenario.self_managed ? std::make_unique<ManagedCluster>(cluster) : nullptr;
  FaultSchedule schedule(cluster, managed.get());
  EdgeWorkload edges(cluster);
  std::array holders = {Holder(cluster, 1, 3), Holder(cluster, 2, 8)};
  cluster.net().ReplayOldVotes();
  const std::vector<Fault> faults = FaultsOf(scenario);
  ScenarioResult played;
  cluster.StartAll();
  if (scenario.seed % 3 == 0) cluster.UseAuth();
  cluster.AddClients(kClients, kWatchers);
  std::size_t next = 0;
  for (SimClock::Micros begin = 0; begin < scenario.duration; begin += kRound) {
    // A calm that took longer has eaten the beginning of the storm.
    for (; next < faults.size() && faults[next].begin < begin + kFaultPeriod; ++next) {
      if (scenario.without.contains(next) || faults[next].begin < cluster.clock().now()) continue;
      schedule.Schedule(next, faults[next]);
      ++played.faults;
    }
    cluster.StartClients();
    edges.Start();
    for (Holder& holder : holders) holder.Start();
    if (managed) managed->BeginFaults();
    if (cluster.clock().now() < begin + kFaultPeriod)
      cluster.Run(begin + kFaultPeriod - cluster.clock().now());
    played.has_quorum = !managed || managed->HealAndConverge();
    if (!played.has_quorum) break;
    HealAndVerify(cluster, schedule, begin / kRound);
  }
  if (managed && played.has_quorum) managed->LoseMajority();
  if (managed) played.reached = managed->reached();
  Cluster second({.members = scenario.members, .seed = scenario.seed, .member = OptionsOf(scenario.seed)});
  second.trace().WriteTo(file.get());
  g_playing = &second;
  if (scenario.members >= 3 && !managed) RunDisaster(second);
  std::signal(SIGABRT, before);
  g_playing = nullptr;
  played.hash = cluster.trace().hash() ^ second.trace().hash();
  played.duration = cluster.clock().now();
  played.requests = cluster.oracle().counts().writes + cluster.oracle().counts().reads;
  return played;
}

// From large pieces to small ones, from the end: what came after the failure goes first.
std::set<std::uint64_t> Shrink(std::uint64_t parts,
                               const std::function<bool(const std::set<std::uint64_t>& without)>& fails) {
  std::set<std::uint64_t> without;
  std::vector<std::uint64_t> left;
  for (std::uint64_t part = 0; part < parts; ++part) left.push_back(part);
  for (std::size_t piece = std::max<std::size_t>(left.size() / 2, 1); !left.empty(); piece /= 2) {
    bool any = false;
    for (std::size_t end = left.size(); end > 0;) {
      const std::size_t begin = end - std::min(end, piece);
      std::set<std::uint64_t> fewer = without;
      fewer.insert(left.begin() + static_cast<std::ptrdiff_t>(begin),
                   left.begin() + static_cast<std::ptrdiff_t>(end));
      if (fails(fewer)) {
        without = std::move(fewer);
        left.erase(left.begin() + static_cast<std::ptrdiff_t>(begin),
                   left.begin() + static_cast<std::ptrdiff_t>(end));
        any = true;
      }
      end = begin;
    }
    if (piece == 1) {
      if (!any) break;  // Each of them was tried alone.
      piece = 2;
    }
  }
  return {left.begin(), left.end()};
}

}  // namespace cairn::sim
