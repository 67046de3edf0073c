#include "tests/sim/cluster.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdio>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "raft/base/probe.h"
#include "tests/sim/membership_faults.h"
#include "tests/sim/scenario.h"

namespace cairn::sim {
namespace {

ClusterOptions OptionsOf(std::uint64_t members, std::uint64_t seed) {
  return {.members = members, .seed = seed, .member = Cluster::SmallOptions()};
}

// The longest election timeout, in virtual time.
SimClock::Micros LongestElectionTimeout(const ClusterOptions& options) {
  return static_cast<SimClock::Micros>(2 * options.member.replica.core.election_ticks) * 10 * kMillisecond;
}

TEST(Replica, EveryMemberServesWritesAndReads) {
  Cluster cluster(OptionsOf(3, 1));
  cluster.StartAll();
  cluster.AddClients(8);
  cluster.Run(3 * kSecond);
  cluster.HealAndCheck();
  EXPECT_GT(cluster.oracle().counts().writes, 40U);
  EXPECT_GT(cluster.oracle().counts().reads, 40U);
  EXPECT_EQ(cluster.oracle().counts().failures, 0U);
}

TEST(Replica, SingleMemberServes) {
  Cluster cluster(OptionsOf(1, 1));
  cluster.StartAll();
  cluster.AddClients(2);
  cluster.Run(kSecond);
  cluster.Crash(1, CrashKind::kPower);
  cluster.StartAll();
  cluster.Run(kSecond);
  cluster.HealAndCheck();
}

// A majority elects a new leader while the old one is still up on the minority side. The old one commits
// nothing and confirms no read, so its clients see no wrong result. Within an election timeout it detects the
// lost quorum and steps down; its clients get a response and fail over.
TEST(Replica, MajorityElectsANewLeaderAndTheOldOneServesNothing) {
  const ClusterOptions options = OptionsOf(3, 7);
  Cluster cluster(options);
  cluster.StartAll();
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.Leader().has_value(); }, 2 * kSecond));
  const std::uint64_t old_leader = *cluster.Leader();
  const std::uint64_t other = old_leader == 1 ? 2 : 1;
  const auto before = cluster.Put(old_leader, "k");
  ASSERT_TRUE(cluster.RunUntil([&] { return before->calls == 1; }, kSecond));
  ASSERT_TRUE(before->status.ok());

  cluster.Isolate(old_leader);
  const SimClock::Micros cut_at = cluster.clock().now();
  std::string lost_value;
  const auto cut_off_write = cluster.Put(old_leader, "k", &lost_value);
  const auto cut_off_read = cluster.Read(old_leader, "k");

  // It still believes in itself when the others have long begun to elect; it steps down by itself.
  cluster.Run(kMillisecond);
  EXPECT_TRUE(cluster.process(old_leader).replica().core().is_leader());
  ASSERT_TRUE(cluster.RunUntil([&] { return !cluster.process(old_leader).replica().core().is_leader(); },
                               LongestElectionTimeout(options)));
  ASSERT_TRUE(
      cluster.RunUntil([&] { return cluster.Leader().has_value(); }, 2 * LongestElectionTimeout(options)));
  const std::uint64_t new_leader = *cluster.Leader();
  EXPECT_NE(new_leader, old_leader);

  // The majority goes on. The Referee checks that the read sees the write.
  const auto write = cluster.Put(other, "k");
  ASSERT_TRUE(cluster.RunUntil([&] { return write->calls == 1; }, kSecond));
  EXPECT_TRUE(write->status.ok()) << write->status;
  const auto read = cluster.Read(other, "k");
  ASSERT_TRUE(cluster.RunUntil([&] { return read->calls == 1; }, kSecond));
  EXPECT_TRUE(read->status.ok()) << read->status;

  // The old leader's clients are not left hanging, and are told nothing good.
  ASSERT_TRUE(cluster.RunUntil([&] { return cut_off_write->calls + cut_off_read->calls == 2; },
                               3 * LongestElectionTimeout(options)));
  EXPECT_EQ(raft::RaftErrorOf(cut_off_write->status), raft::RaftError::kUnknown);
  EXPECT_EQ(raft::RaftErrorOf(cut_off_read->status), raft::RaftError::kNoLeader);
  EXPECT_LT(cluster.clock().now() - cut_at, 5 * kSecond);
  const auto rejected = cluster.Put(old_leader, "k");
  cluster.Run(10 * kMillisecond);
  EXPECT_EQ(raft::RaftErrorOf(rejected->status), raft::RaftError::kNoLeader);

  // When the cut heals it follows, and what it alone had is gone.
  cluster.HealAndCheck();
  EXPECT_FALSE(cluster.oracle().WasWritten(lost_value));
}

// R94: the leader's process is stopped for longer than an election, with a read in flight, and goes on.
TEST(Replica, LeaderPausedThroughAnElectionServesNoStaleRead) {
  Cluster cluster(OptionsOf(3, 11));
  cluster.StartAll();
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.Leader().has_value(); }, 2 * kSecond));
  const std::uint64_t sleeper = *cluster.Leader();
  const std::uint64_t other = sleeper == 1 ? 2 : 1;
  const std::uint64_t rounds = cluster.process(sleeper).metrics().read_indexes;
  const auto in_flight = cluster.Read(sleeper, "k");
  cluster.Run(100);  // The round was sent; no response can arrive this soon.
  ASSERT_EQ(cluster.process(sleeper).metrics().read_indexes, rounds + 1);
  ASSERT_EQ(in_flight->calls, 0);
  cluster.member(sleeper).Pause(2 * kSecond);
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.Leader() != sleeper; }, 2 * kSecond));
  const auto write = cluster.Put(other, "k");
  ASSERT_TRUE(cluster.RunUntil([&] { return write->calls == 1; }, kSecond));
  ASSERT_TRUE(write->status.ok()) << write->status;

  const auto new_read = cluster.Read(sleeper, "k");  // The oracle rejects a stale response to either read.
  ASSERT_TRUE(cluster.RunUntil([&] { return in_flight->calls + new_read->calls == 2; }, 4 * kSecond));
  cluster.HealAndCheck();
}

// R94, its second half: the index is confirmed, and then nothing happens for longer than an election. The
// read began before the writes that follow, so it may miss them; one that begins after them may not.
TEST(Replica, AReadThatStallsBetweenItsIndexAndItsResponseIsNotStale) {
  Cluster cluster(OptionsOf(3, 15));
  cluster.StartAll();
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.Leader().has_value(); }, 2 * kSecond));
  const std::uint64_t leader = *cluster.Leader();
  const std::uint64_t slow = leader == 1 ? 2 : 1;
  const std::uint64_t third = 6 - leader - slow;
  cluster.member(slow).StallApplier(4 * kSecond);
  const auto first = cluster.Put(leader, "k");
  ASSERT_TRUE(cluster.RunUntil([&] { return first->calls == 1; }, kSecond));
  const auto early = cluster.Read(slow, "k");  // Must see the first write, which is not applied here.
  cluster.Run(100 * kMillisecond);
  ASSERT_EQ(early->calls, 0);
  cluster.member(slow).Pause(2 * kSecond);
  cluster.Crash(leader, CrashKind::kPower);
  cluster.Run(50 * kMillisecond);
  cluster.StartAll();
  const auto second = cluster.Put(third, "k");
  ASSERT_TRUE(cluster.RunUntil([&] { return second->calls == 1; }, 2 * kSecond));
  const auto late = cluster.Read(slow, "k");
  ASSERT_TRUE(cluster.RunUntil([&] { return early->calls + late->calls == 2; }, 6 * kSecond));
  cluster.HealAndCheck();
}

// R102: a paused machine's ticks do not come all at once, so its return disturbs no other member.
TEST(Replica, AFollowerThatWasPausedDoesNotDisturbTheLeader) {
  Cluster cluster(OptionsOf(3, 12));
  cluster.StartAll();
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.Leader().has_value(); }, 2 * kSecond));
  cluster.Run(kSecond);
  const std::uint64_t leader = *cluster.Leader();
  const raft::Term term = cluster.process(leader).replica().core().term();
  cluster.member(leader == 1 ? 2 : 1).Pause(3 * kSecond);
  cluster.Run(6 * kSecond);
  EXPECT_EQ(cluster.Leader(), leader);
  EXPECT_EQ(cluster.process(leader).replica().core().term(), term);
  cluster.HealAndCheck();
}

// R27: the leader's disk hangs, the leader goes on beating.
TEST(Replica, LeaderWithStalledDiskIsReplacedWithoutDisruption) {
  Cluster cluster(OptionsOf(3, 13));
  cluster.StartAll();
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.Leader().has_value(); }, 2 * kSecond));
  cluster.Run(kSecond);
  const std::uint64_t stuck = *cluster.Leader();
  const std::uint64_t other = stuck == 1 ? 2 : 1;
  cluster.member(stuck).StallDisk(20 * kSecond);
  // Until then the others commit for it.
  const auto during = cluster.Put(stuck, "k");
  ASSERT_TRUE(cluster.RunUntil([&] { return during->calls == 1; }, kSecond));
  EXPECT_TRUE(during->status.ok()) << during->status;

  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.Leader().value_or(stuck) != stuck; }, 4 * kSecond));
  const std::uint64_t leader = *cluster.Leader();
  const raft::Term term = cluster.process(leader).replica().core().term();
  for (int i = 0; i < 10; ++i) {
    const auto write = cluster.Put(other, "k");
    ASSERT_TRUE(cluster.RunUntil([&] { return write->calls == 1; }, kSecond));
    EXPECT_TRUE(write->status.ok()) << write->status;
    cluster.Run(kSecond);
  }
  EXPECT_EQ(cluster.Leader(), leader);
  EXPECT_EQ(cluster.process(leader).replica().core().term(), term);
  cluster.HealAndCheck();
}

TEST(Replica, SingleMemberServesReadsAndFailsWritesWhileItsDiskStalls) {
  Cluster cluster(OptionsOf(1, 14));
  cluster.StartAll();
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.Leader().has_value(); }, 2 * kSecond));
  cluster.Run(kSecond);
  cluster.member(1).StallDisk(10 * kSecond);
  const auto write = cluster.Put(1, "k");
  cluster.Run(5 * kSecond);
  EXPECT_EQ(raft::RaftErrorOf(write->status), raft::RaftError::kTimeout);
  const auto read = cluster.Read(1, "k");
  cluster.Run(100 * kMillisecond);
  EXPECT_TRUE(read->status.ok()) << read->status;
  cluster.HealAndCheck();
}

// R56: all nodes lose power at one moment under load, many times.
TEST(Replica, PowerLossOnAllNodesAtOnceLosesNoAcknowledgedWrite) {
  Cluster cluster(OptionsOf(3, 3));
  cluster.StartAll();
  cluster.AddClients(8);
  for (int round = 0; round < 25; ++round) {
    cluster.Run(cluster.rng().Between(300 * kMillisecond, 1500 * kMillisecond));
    for (std::uint64_t id = 1; id <= cluster.size(); ++id) cluster.Crash(id, CrashKind::kPower);
    cluster.Run(cluster.rng().Between(1, 200 * kMillisecond));
    cluster.StartAll();
  }
  cluster.HealAndCheck();
  EXPECT_GT(cluster.oracle().counts().writes, 200U);
}

TEST(Replica, LaggingFollowerCatchesUpBySnapshotUnderLoad) {
  Cluster cluster(OptionsOf(3, 5));
  cluster.StartAll();
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.Leader().has_value(); }, 2 * kSecond));
  const std::uint64_t away = *cluster.Leader() == 1 ? 2 : 1;
  cluster.Crash(away, CrashKind::kPower);
  cluster.AddClients(8);
  cluster.Run(8 * kSecond);
  const raft::Index kept = cluster.process(*cluster.Leader()).replica().core().status().first_kept.index;
  ASSERT_GT(kept, raft::Index{100});

  cluster.StartAll();
  ASSERT_TRUE(cluster.RunUntil(
      [&] { return cluster.process(away).replica().core().status().first_kept.index >= kept; }, 3 * kSecond));
  cluster.HealAndCheck();
}

// No request fails during a leadership transfer.
TEST(Replica, LeadershipTransferUnderLoadLosesNoRequest) {
  Cluster cluster(OptionsOf(3, 6));
  cluster.StartAll();
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.Leader().has_value(); }, 2 * kSecond));
  cluster.AddClients(8);
  int moved = 0;
  for (int round = 0; round < 20; ++round) {
    const auto leader = cluster.Leader();
    ASSERT_TRUE(leader.has_value());
    cluster.process(*leader).Post([&](raft::Replica& replica) {
      replica.TransferLeadership(std::nullopt,
                                 [&](const absl::Status& status) { moved += status.ok() ? 1 : 0; });
    });
    cluster.Run(300 * kMillisecond);
    EXPECT_NE(cluster.Leader(), leader);
  }
  EXPECT_EQ(moved, 20);
  EXPECT_EQ(cluster.oracle().counts().failures, 0U);
  cluster.HealAndCheck();
}

// ---- Membership ----

raft::MembershipStep Add(std::uint64_t id) {
  return {.kind = raft::MembershipStep::Kind::kAddVoter, .id = raft::NodeId{id}};
}
raft::MembershipStep Remove(std::uint64_t id) {
  return {.kind = raft::MembershipStep::Kind::kRemove, .id = raft::NodeId{id}};
}

// Retries until the change takes effect: a leader failure may lose the change or only its response.
[[nodiscard]] bool ChangeTo(Cluster& cluster, const raft::MembershipStep& step) {
  const bool wanted = step.kind != raft::MembershipStep::Kind::kRemove;
  for (int attempt = 0; attempt < 20; ++attempt) {
    const auto response = cluster.Change({step});
    static_cast<void>(cluster.RunUntil([&] { return response->calls > 0; }, 2 * kSecond));
    const std::vector<std::uint64_t> members = cluster.Members();
    const bool there = std::ranges::find(members, step.id.value()) != members.end();
    if (!members.empty() && there == wanted) return true;
    cluster.Run(200 * kMillisecond);
  }
  return false;
}

[[nodiscard]] bool LeadBy(Cluster& cluster, std::uint64_t id) {
  for (int attempt = 0; attempt < 20; ++attempt) {
    const auto leader = cluster.Leader();
    if (leader == id) return true;
    if (leader) {
      cluster.process(*leader).Post([id](raft::Replica& replica) {
        replica.TransferLeadership(raft::NodeId{id}, [](const absl::Status&) {});
      });
    }
    cluster.Run(500 * kMillisecond);
  }
  return false;
}

// Two of three members are replaced, one at a time, under load; any member may crash meanwhile. Member 1
// leads at each change: a newcomer admits only the founders (the next test says why that is so today).
TEST(Replica, MembersAreReplacedUnderLoadWithCrashes) {
  for (std::uint64_t seed = 21; seed < 41; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    std::fprintf(stderr, "membership under load, seed=%d\n", static_cast<int>(seed));
    ClusterOptions options = OptionsOf(3, seed);
    options.spares = 2;
    Cluster cluster(options);
    cluster.StartAll();
    cluster.AddClients(4);
    for (std::uint64_t round = 1; round <= 2; ++round) {
      ASSERT_TRUE(LeadBy(cluster, 1));
      ASSERT_TRUE(ChangeTo(cluster, Add(3 + round)));
      const std::vector<std::uint64_t> members = cluster.Members();
      ASSERT_FALSE(members.empty());
      cluster.Run(cluster.rng().Between(1, 50 * kMillisecond));
      const std::uint64_t victim = members[cluster.rng().Below(members.size())];
      cluster.Crash(victim, cluster.rng().Chance(1, 2) ? CrashKind::kPower : CrashKind::kProcess);
      cluster.Run(cluster.rng().Between(1, 800 * kMillisecond));
      cluster.StartAll();
      ASSERT_TRUE(LeadBy(cluster, 1));
      cluster.Run(500 * kMillisecond);  // Members that were down catch up.
      ASSERT_TRUE(ChangeTo(cluster, Remove(1 + round)));
      cluster.Run(500 * kMillisecond);
    }
    cluster.HealAndCheck();
    EXPECT_EQ(cluster.Members(), (std::vector<std::uint64_t>{1, 4, 5}));
    EXPECT_GT(cluster.oracle().counts().writes, 10U);  // Many ask those that are not members.
  }
}

// A new leader takes all its peers for active.
TEST(Replica, ARemovalAfterATransferDoesNotCountAMemberThatIsDown) {
  Cluster cluster(OptionsOf(3, 32));
  cluster.StartAll();
  ASSERT_TRUE(LeadBy(cluster, 1));
  cluster.Crash(3, CrashKind::kPower);
  ASSERT_TRUE(LeadBy(cluster, 2));
  const auto removal = cluster.Change({Remove(1)});
  ASSERT_TRUE(cluster.RunUntil([&] { return removal->calls > 0; }, 2 * kSecond));
  EXPECT_TRUE(absl::IsAborted(removal->status)) << removal->status;
  EXPECT_TRUE(ChangeTo(cluster, Remove(3)));
}

// Member 3 was away when 4 joined, and knows nothing of it; 4 leads.
TEST(Replica, MemberAcceptsALeaderThatJoinedWhileItWasDown) {
  ClusterOptions options = OptionsOf(3, 31);
  options.spares = 1;
  Cluster cluster(options);
  cluster.StartAll();
  ASSERT_TRUE(LeadBy(cluster, 1));
  cluster.Crash(3, CrashKind::kPower);
  cluster.Change({{.kind = raft::MembershipStep::Kind::kAddLearner, .id = raft::NodeId{4}}});
  cluster.Run(kSecond);
  ASSERT_TRUE(ChangeTo(cluster, Add(4)));
  cluster.Run(kSecond);
  cluster.process(*cluster.Leader()).Post([](raft::Replica& replica) {
    replica.TransferLeadership(raft::NodeId{4}, [](const absl::Status&) {});
  });
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.Leader() == 4; }, 2 * kSecond));
  cluster.StartAll();
  EXPECT_TRUE(cluster.RunUntil(
      [&] { return cluster.process(3).replica().core().leader() == raft::NodeId{4}; }, 10 * kSecond));
}

// ---- A disk that lies ----

// A member's disk loses or misdirects acknowledged writes. The member detects this at startup, or the leader
// does; other members are unaffected.
TEST(Simulation, SilentDiskFaultIsDetectedAndContained) {
  int rejected_to_start = 0;
  int named_by_leader = 0;
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Cluster cluster(OptionsOf(3, seed));
    cluster.StartAll();
    ASSERT_TRUE(cluster.RunUntil([&] { return cluster.Leader().has_value(); }, 2 * kSecond));
    const std::uint64_t victim = *cluster.Leader() == 1 ? 2 : 1;
    cluster.AddClients(4);
    cluster.Run(kSecond);
    cluster.oracle().storage().MarkDiskFaulty(raft::NodeId{victim});
    if (seed % 2 == 0) {
      cluster.member(victim).disk().LoseSyncs();
    } else {
      cluster.member(victim).disk().MisdirectNextWrite();
    }
    cluster.Run(cluster.rng().Between(20 * kMillisecond, 500 * kMillisecond));
    cluster.Crash(victim, CrashKind::kPower);
    cluster.member(victim).disk().Repair();
    cluster.member(victim).ClearRecoveryBound();  // It holds only on a disk that keeps what was synced.
    if (cluster.TryStart(victim).ok()) {
      cluster.Run(4 * kSecond);  // An older log is admitted after two.
      const auto leader = cluster.Leader();
      ASSERT_TRUE(leader.has_value());
      named_by_leader += cluster.process(*leader).status().lost_acknowledged.empty() ? 0 : 1;
    } else {
      ++rejected_to_start;
    }
    Replacement replacement(cluster);
    replacement.Replace(victim);
    ASSERT_TRUE(cluster.RunUntil([&] { return !replacement.busy(); }, 10 * kSecond));
    cluster.HealAndCheck();
  }
  EXPECT_GT(rejected_to_start, 0);
  EXPECT_GT(named_by_leader, 0);
}

// In these seeds the second history's leader reaches the survivor on an open stream, and only with a
// snapshot.
TEST(Simulation, SplitIsReportedWithoutAHandshakeOrAnAppend) {
  for (const std::uint64_t seed : {1314U, 1470U})
    EXPECT_NE(RunScenario({.seed = seed, .members = 3, .duration = 0}).hash, 0U);  // It asserts the rest.
}

// ---- Everything at once ----

void RunScenarios(std::uint64_t first, std::uint64_t count, std::uint64_t members) {
  for (std::uint64_t seed = first; seed < first + count; ++seed) {
    // An assertion aborts the process, so the way to repeat is said before.
    std::fprintf(stderr, "cairn-sim --seed %d --minutes 1 --members %d\n", static_cast<int>(seed),
                 static_cast<int>(members));
    const ScenarioResult played = RunScenario({.seed = seed, .members = members, .duration = 60 * kSecond});
    EXPECT_GT(played.requests, 50U);
  }
}

// R110; after each storm R112.
TEST(Simulation, ThreeMembersKeepInvariantsUnderFaults) { RunScenarios(1000, 5, 3); }
TEST(Simulation, ThreeMembersKeepInvariantsUnderFaultsWithMoreSeeds) { RunScenarios(1005, 15, 3); }

TEST(Simulation, FiveMembersKeepInvariantsUnderFaults) { RunScenarios(5000, 1, 5); }
TEST(Simulation, FiveMembersKeepInvariantsUnderFaultsWithMoreSeeds) { RunScenarios(5001, 5, 5); }

void RunSlowScenarios(std::uint64_t first, std::uint64_t count, std::uint64_t members) {
  for (std::uint64_t seed = first; seed < first + count; ++seed) {
    fmt::print(stderr, "cairn-sim --slow --seed {} --members {}\n", seed, members);
    EXPECT_GT(RunScenario({.seed = seed, .members = members, .slow = true}).requests, 10U);
  }
}

TEST(SlowRuns, OneMemberMakesProgress) { RunSlowScenarios(1, 8, 1); }
TEST(SlowRuns, ThreeMembersMakeProgress) { RunSlowScenarios(1, 40, 3); }
TEST(SlowRuns, ThreeMembersMakeProgressWithMoreSeeds) { RunSlowScenarios(41, 200, 3); }
TEST(SlowRuns, FiveMembersMakeProgress) { RunSlowScenarios(1, 10, 5); }
TEST(SlowRuns, FiveMembersMakeProgressWithMoreSeeds) { RunSlowScenarios(11, 50, 5); }

// A simulation that never meets the rare branches proves nothing about them.
TEST(Simulation, ReachesTheRareBranchesWithMoreSeeds) {
  RunScenarios(300, 150, 3);
  std::map<std::string, std::uint64_t> hits;
  for (const Probe::Count& count : Probe::All()) hits[count.name] = count.hits;
  for (const char* name :
       {"replica_forward_refused", "replica_proposals_wait_for_a_commit", "replica_forward_retried",
        "replica_lost_forward_retried", "replica_read_round_slow", "replica_log_pinned_for_snapshot",
        "replica_snapshot_backed_off", "reconcile_state_ahead_of_log", "append_cut_tail",
        "peer_needs_snapshot", "check_quorum_stepped_down", "transfer_timed_out", "broken_stream_pre_vote",
        "replica_disk_stalled_hands_over", "replica_append_dropped_for_backlog",
        "replica_throttled_for_a_follower"}) {
    EXPECT_GT(hits[name], 0U) << name;
  }
}

TEST(Shrink, FindsAMinimalFailingSet) {
  const std::set<std::uint64_t> guilty = {3, 17, 30};
  int tries = 0;
  const std::set<std::uint64_t> found = Shrink(40, [&](const std::set<std::uint64_t>& without) {
    ++tries;
    return std::ranges::none_of(guilty, [&](std::uint64_t part) { return without.contains(part); });
  });
  EXPECT_EQ(found, guilty);
  EXPECT_LT(tries, 60);
}

// The same seed is the same run: without that a seed repeats nothing.
TEST(Simulation, IsDeterministic) {
  const Scenario scenario{.seed = 99, .duration = 60 * kSecond};
  EXPECT_EQ(RunScenario(scenario).hash, RunScenario(scenario).hash);
}

// A scenario enables authentication if its seed is a multiple of three.
void RunAuthScenarios(const std::vector<std::uint64_t>& seeds) {
  for (const std::uint64_t seed : seeds)
    EXPECT_GT(RunScenario({.seed = seed, .duration = 180 * kSecond}).requests, 1000U) << seed;
}

TEST(SimulatedAuth, MatchesTheModelUnderFaults) { RunAuthScenarios({3}); }

TEST(SimulatedAuth, MatchesTheModelUnderFaultsWithMoreSeeds) { RunAuthScenarios({6, 9, 12, 15}); }

}  // namespace
}  // namespace cairn::sim
