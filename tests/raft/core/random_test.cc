// Drives small clusters through everything a network, a disk and an operator can do, in random order, and
// checks the properties of Raft's Figure 3 after every single input. Then heals everything and expects
// agreement (R112). Messages wait in the network for any time: over terms, restarts and snapshots (R111). A
// seed is a run: CAIRN_SEED repeats one, CAIRN_STEPS sets how many steps there are in all.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "raft/base/rng.h"
#include "raft/core/core_state.h"
#include "tests/raft/core/test_cluster.h"

namespace cairn::raft {
namespace {

constexpr std::uint64_t kStepsPerRun = 2500;

struct Shape {
  const char* name;
  std::uint64_t voters;
  std::uint64_t spares = 0;  // Members that may be added later.
  bool pre_vote = true;
  bool check_quorum = true;
  bool calm = false;  // Few faults: long logs, full pipelines, many reads.
};

// What a failing run prints before it dies: how to see it again.
char repeat_command[256];

void PrintRepeatCommand(int) {
  std::fputs(repeat_command, stderr);
  std::signal(SIGABRT, SIG_DFL);
  std::raise(SIGABRT);
}

class RandomRun {
 public:
  RandomRun(const Shape& shape, std::uint64_t seed) : shape_(shape), rng_(seed) {
    MemberConfig config;
    for (std::uint64_t id = 1; id <= shape.voters; ++id) config.voters.emplace_back(id);
    for (std::uint64_t id = 1; id <= shape.voters + shape.spares; ++id) {
      cluster_.AddMember(OptionsOf(NodeId{id}), config);
    }
    ids_ = cluster_.ids();
  }

  void Go(std::uint64_t steps) {
    for (std::uint64_t i = 0; i < steps; ++i) Step();
    HealAndAgree();
  }

  [[nodiscard]] std::uint64_t reads_confirmed() const { return reads_confirmed_; }
  [[nodiscard]] Index committed() const { return cluster_.invariants().committed(); }

 private:
  CoreOptions OptionsOf(NodeId id) {
    return {.self = id,
            .seed = rng_.Next(),
            .heartbeat_ticks = 2,
            .election_ticks = 8,
            .pre_vote = shape_.pre_vote,
            .check_quorum = shape_.check_quorum,
            // Small enough that every limit is met.
            .max_append_bytes = 64,
            .max_append_entries = 1 + rng_.Below(6),
            .max_inflight_bytes = 256,
            .max_inflight_appends = 1 + rng_.Below(5),
            .max_uncommitted_bytes = 600,
            .max_committed_bytes = 100,
            .max_pending_reads = 8};
  }

  NodeId AnyNode() { return ids_[rng_.Below(ids_.size())]; }
  bool Up(NodeId id) { return cluster_.member(id).up(); }

  void Step() {
    // In ten thousandths. Faults are rare enough for work to get done between them, and for elections to end.
    const std::uint64_t dice = rng_.Below(10'000);
    const std::uint64_t faults = shape_.calm ? 1 : 6;
    if (dice < 5000) return DeliverSome();
    if (dice < 6000) return TickSome();
    if (dice < 7800) return DoDiskWork();
    if (dice < 8500) return Propose();
    if (dice < 9000) return Read();
    if (dice < 9100) return HousekeepStore();
    if (dice < 9200) return Hint();
    if (dice < 9300) return ChangeMembership();
    if (dice < 9330) return Transfer();
    if (dice < 9400) return FinishSnapshot();
    if (dice < 9400 + 50 * faults) return LoseOrRepeatMessage();
    if (dice < 9700 + 6 * faults) return CutOrHeal();
    if (dice < 9740 + 5 * faults) return CrashOrRestart();
    DeliverSome();
  }

  void DeliverSome() {
    auto& network = cluster_.network();
    if (network.empty()) return TickSome();
    // Mostly in order, sometimes any.
    const std::size_t place = rng_.Chance(3, 4) ? 0 : rng_.Below(network.size());
    Envelope envelope = std::move(network[place]);
    network.erase(network.begin() + static_cast<std::ptrdiff_t>(place));
    cluster_.Deliver(std::move(envelope));
  }

  void TickSome() {
    const NodeId id = AnyNode();
    if (!Up(id)) return;
    // Now and then a long silence, so that elections happen even in a busy run.
    const std::uint64_t ticks = rng_.Chance(1, 40) ? 10 : 1;
    for (std::uint64_t i = 0; i < ticks; ++i) cluster_.Tick(id);
  }

  void DoDiskWork() {
    const NodeId id = AnyNode();
    if (!Up(id)) return;
    TestMember& member = cluster_.member(id);
    if (member.installing()) {
      if (rng_.Chance(1, 4)) member.InstallStore();  // A crash may come between this and the rest.
      if (rng_.Chance(1, 2)) cluster_.FinishInstall(id);
      return;
    }
    if (member.unsynced() > 0 && rng_.Chance(2, 3)) cluster_.Sync(id, 1 + rng_.Below(member.unsynced()));
    if (member.unapplied() > 0) cluster_.Apply(id, 1 + rng_.Below(member.unapplied()));
  }

  void Propose() {
    const NodeId id = rng_.Chance(3, 4) ? cluster_.Leader().value_or(AnyNode()) : AnyNode();
    if (!Up(id)) return;
    std::vector<Proposal> batch;
    for (std::uint64_t i = 0; i <= rng_.Below(4); ++i) {
      batch.push_back({.id = {.origin = id.value(), .sequence = ++proposals_},
                       .payload = Payload::FromString(std::string(rng_.Below(40), 'x'))});
    }
    cluster_.core(id).Propose(batch, ClusterTime{++now_});
    cluster_.Collect(id);
  }

  void Read() {
    const NodeId id = AnyNode();
    if (!Up(id)) return;
    const ReadToken token{++tokens_};
    reads_[id].emplace(token, cluster_.invariants().committed());
    cluster_.core(id).ReadIndex(token);
    cluster_.Collect(id);
  }

  void LoseOrRepeatMessage() {
    auto& network = cluster_.network();
    if (network.empty()) return;
    const std::size_t place = rng_.Below(network.size());
    switch (rng_.Below(4)) {
      case 0: {
        const Envelope copy = network[place];
        network.insert(network.begin() + static_cast<std::ptrdiff_t>(rng_.Below(network.size())), copy);
        break;
      }
      case 1: {
        const NodeId from = network[place].from;
        const NodeId to = network[place].to;
        std::erase_if(network, [&](const Envelope& e) { return e.from == from && e.to == to; });
        if (Up(from) && rng_.Chance(1, 2)) {
          cluster_.core(from).PeerUnreachable(to);
          cluster_.Collect(from);
        }
        break;
      }
      default:
        network.erase(network.begin() + static_cast<std::ptrdiff_t>(place));
    }
    // Bounds the backlog of undelivered messages.
    if (network.size() > 300) network.erase(network.begin(), network.begin() + 150);
  }

  void HousekeepStore() {
    const NodeId id = AnyNode();
    if (!Up(id) || cluster_.member(id).installing()) return;
    TestMember& member = cluster_.member(id);
    member.Flush();
    const Index flushed = member.store().flushed.last.index;
    const Index base = Inspect(member.core()).log.base().index;
    if (flushed > base && rng_.Chance(1, 2)) {
      member.Compact(Index{rng_.Between(base.value() + 1, flushed.value())});
      cluster_.Collect(id);
    }
  }

  void CutOrHeal() {
    if (rng_.Chance(1, 2)) return cluster_.HealAll();
    if (rng_.Chance(1, 2)) {
      cluster_.Cut(AnyNode(), AnyNode());
      return;
    }
    for (const NodeId a : ids_) {
      if (rng_.Chance(1, 2)) continue;
      for (const NodeId b : ids_) {
        if (a == b) continue;
        cluster_.Cut(a, b);
        if (rng_.Chance(3, 4)) cluster_.Cut(b, a);
      }
      if (rng_.Chance(1, 2)) break;
    }
  }

  void CrashOrRestart() {
    const NodeId id = AnyNode();
    if (!Up(id)) return cluster_.Restart(id, rng_.Next());
    Crash(id);
    if (rng_.Chance(1, 2)) cluster_.Restart(id, rng_.Next());
  }

  void Crash(NodeId id) {
    cluster_.Crash(id, rng_.Below(cluster_.member(id).unsynced() + 1));
    reads_.erase(id);  // Who asked died with it.
  }

  void Hint() {
    const NodeId id = AnyNode();
    if (!Up(id)) return;
    if (rng_.Chance(1, 20)) {
      cluster_.core(id).ForgetLeader();
    } else if (rng_.Chance(1, 20)) {
      cluster_.core(id).StorageStalled();
    } else if (rng_.Chance(1, 4)) {
      cluster_.core(id).StorageResumed();
      for (const NodeId peer : cluster_.core(id).config().All()) cluster_.core(id).LinkCongested(peer);
    } else {
      cluster_.core(id).StreamBroken(AnyNode());
    }
    cluster_.Collect(id);
  }

  void ChangeMembership() {
    const auto leader = cluster_.Leader();
    if (!leader || shape_.spares == 0) return;
    MembershipChange change;
    for (std::uint64_t i = 0; i <= rng_.Below(3); ++i) {
      const NodeId id = AnyNode();
      // Who is removed does not come back under its old id (design, identity).
      if (removed_.contains(id)) continue;
      const bool remove = rng_.Chance(1, 10);
      if (remove) removed_.insert(id);
      const bool learner = rng_.Chance(1, 3);
      change.steps.push_back({.kind = remove    ? MembershipStep::Kind::kRemove
                                      : learner ? MembershipStep::Kind::kAddLearner
                                                : MembershipStep::Kind::kAddVoter,
                              .id = id});
    }
    cluster_.core(*leader)
        .ChangeMembership({.origin = 1, .sequence = ++proposals_}, change, ClusterTime{++now_})
        .IgnoreError();
    cluster_.Collect(*leader);
  }

  void Transfer() {
    const auto leader = cluster_.Leader();
    if (!leader) return;
    cluster_.core(*leader).TransferLeadership(AnyNode()).IgnoreError();
    cluster_.Collect(*leader);
  }

  void FinishSnapshot() {
    auto& snapshots = cluster_.snapshots();
    if (snapshots.empty()) return;
    const std::size_t place = rng_.Below(snapshots.size());
    const SnapshotTransit transit = snapshots[place];
    snapshots.erase(snapshots.begin() + static_cast<std::ptrdiff_t>(place));
    cluster_.FinishSnapshot(transit, rng_.Chance(3, 4));
  }

  // Sees every output: a confirmed index must cover everything committed when the read began, and a token
  // must not complete twice.
  void OnOutput(NodeId id, const Output& output) {
    for (const ReadReady& ready : output.reads) {
      auto& waiting = reads_[id];
      const auto read = waiting.find(ready.token);
      CAIRN_ASSERT(read != waiting.end(), "node {} answers read {} twice", id, ready.token);
      if (ready.confirmed) {
        ++reads_confirmed_;
        CAIRN_ASSERT(ready.index >= read->second, "stale read on node {}: index={} committed={}", id,
                     ready.index, read->second);
      }
      waiting.erase(read);
    }
  }

  void HealAndAgree() {
    cluster_.HealAll();
    for (const NodeId id : ids_) {
      if (!Up(id)) cluster_.Restart(id, rng_.Next());
      cluster_.core(id).StorageResumed();
    }
    for (int round = 0; round < 400; ++round) {
      cluster_.Settle();
      if (cluster_.Disagreement().empty()) break;
      StopNonMembers();
      for (const NodeId id : ids_) {
        if (Up(id)) cluster_.Tick(id);
      }
    }
    CAIRN_ASSERT(cluster_.Disagreement().empty(), "no agreement after healing: {}\n{}",
                 cluster_.Disagreement(), cluster_.Describe());
    // Liveness: a proposal commits, reads complete on every member, and nothing hangs.
    const NodeId leader = *cluster_.Leader();
    const Index before = committed();
    Proposal proposal{.id = {.origin = 1, .sequence = ++proposals_}, .payload = Payload::FromString("end")};
    const ProposeResult result = cluster_.core(leader).Propose({&proposal, 1}, ClusterTime{++now_});
    cluster_.Collect(leader);
    cluster_.Settle();
    CAIRN_ASSERT(result.accepted == 1, "the healed leader refuses: {}", static_cast<int>(result.rejection));
    CAIRN_ASSERT(committed() > before, "the healed cluster commits nothing: {}", before);
    // Long enough for a follower to ask again for reads whose request was lost.
    for (int tick = 0; tick < 4; ++tick) {
      for (const NodeId id : ids_) {
        if (Up(id)) cluster_.Tick(id);
      }
      cluster_.Settle();
    }
    for (const auto& [id, waiting] : reads_) {
      if (!Up(id) || !cluster_.core(leader).status().config.Contains(id)) continue;
      CAIRN_ASSERT(waiting.empty(), "{} reads on node {} were never answered\n{}", waiting.size(), id,
                   cluster_.Describe());
    }
  }

  // Without pre-vote and check-quorum a removed member that runs on disturbs the others for ever (R26); an
  // operator stops it.
  void StopNonMembers() {
    const auto leader = cluster_.Leader();
    if (!leader) return;
    const CoreState& state = Inspect(cluster_.core(*leader));
    // Until the removal is committed the one that goes may have to vote (seed 32431 of plain Raft).
    if (state.configs.last_changed() > state.log.commit()) return;
    const MemberConfig config = state.config();
    for (const NodeId id : ids_) {
      if (Up(id) && !config.Contains(id)) Crash(id);
      if (!Up(id) && config.Contains(id)) cluster_.Restart(id, rng_.Next());
    }
  }

  Shape shape_;
  Rng rng_;
  TestCluster cluster_{[this](NodeId id, const Output& output) { OnOutput(id, output); }};
  std::vector<NodeId> ids_;
  std::map<NodeId, std::map<ReadToken, Index>> reads_;  // Pending, with the commit index at their start.
  std::set<NodeId> removed_;
  std::uint64_t proposals_ = 0;
  std::uint64_t tokens_ = 0;
  std::uint64_t now_ = 0;
  std::uint64_t reads_confirmed_ = 0;
};

std::uint64_t FromEnvironment(const char* name, std::uint64_t otherwise) {
  const char* value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): one thread.
  return value == nullptr ? otherwise : std::strtoull(value, nullptr, 10);
}

class RandomTest : public testing::TestWithParam<Shape> {};

TEST_P(RandomTest, IsSafeAndConvergesAfterHealing) {
  const std::uint64_t steps = FromEnvironment("CAIRN_STEPS", 1'000'000);
  const std::uint64_t only = FromEnvironment("CAIRN_SEED", 0);
  std::signal(SIGABRT, PrintRepeatCommand);
  std::uint64_t done = 0;
  std::uint64_t reads = 0;
  std::uint64_t commits = 0;
  for (std::uint64_t seed = only > 0 ? only : 1; done < steps; ++seed) {
    const std::uint64_t length = std::min(kStepsPerRun, steps - done);
    const auto end = fmt::format_to_n(repeat_command, sizeof(repeat_command) - 1,
                                      "seed {} failed; repeat it with: CAIRN_SEED={} CAIRN_STEPS={} "
                                      "./dev test --only raft_core_random_test "
                                      "-R '/{}( |$)'\n",
                                      seed, seed, length, GetParam().name);
    *end.out = '\0';
    RandomRun run(GetParam(), seed);
    run.Go(length);
    done += length;
    reads += run.reads_confirmed();
    commits += run.committed().value();
  }
  std::signal(SIGABRT, SIG_DFL);
  std::printf("%llu steps, %llu entries committed, %llu reads confirmed\n",
              static_cast<unsigned long long>(done), static_cast<unsigned long long>(commits),
              static_cast<unsigned long long>(reads));
  // A test in which nothing happens proves nothing.
  if (only == 0 && steps >= kStepsPerRun * 10) {
    EXPECT_GT(commits, steps / 500);
    EXPECT_GT(reads, steps / 2000);
  }
}

INSTANTIATE_TEST_SUITE_P(
    Shapes, RandomTest,
    testing::Values(Shape{.name = "ThreeNodes", .voters = 3}, Shape{.name = "FiveNodes", .voters = 5},
                    Shape{.name = "ThreeNodesChanging", .voters = 3, .spares = 5},
                    Shape{.name = "FiveNodesChanging", .voters = 5, .spares = 4},
                    Shape{.name = "ThreeNodesCalm", .voters = 3, .spares = 1, .calm = true},
                    Shape{.name = "ThreeNodesWithoutPreVote", .voters = 3, .pre_vote = false},
                    Shape{.name = "ThreeNodesPlainRaft",
                          .voters = 3,
                          .spares = 3,
                          .pre_vote = false,
                          .check_quorum = false}),
    [](const testing::TestParamInfo<Shape>& info) { return std::string(info.param.name); });

}  // namespace
}  // namespace cairn::raft
