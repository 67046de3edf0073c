#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <set>

#include "raft/base/status.h"
#include "raft/log/metadata.h"
#include "tests/sim/cluster.h"

namespace cairn::sim {
namespace {

using kv::repair::Response;
using kv::v1::RepairRequest;

class RepairTest : public ::testing::Test {
 protected:
  void Start(std::uint64_t members = 3, std::uint64_t seed = 1) {
    cluster_.emplace(ClusterOptions{.members = members, .seed = seed, .member = Cluster::SmallOptions()});
    cluster_->StartAll();
    cluster_->Run(2 * kSecond);
    leader_ = cluster_->Leader().value();
    victim_ = leader_ % members + 1;
    other_ = victim_ % members + 1;
  }

  Repairer& repairer() { return cluster_->repairer(); }
  raft::SimDisk& disk() { return cluster_->member(victim_).disk(); }
  void DestroySegment() { disk().Put(raft::SegmentName(raft::Generation{1}), "damaged"); }
  void DamageLog() {
    repairer().Damage(victim_, [this] { DestroySegment(); });
  }
  void DamageStore() {
    repairer().Damage(victim_, [this] { cluster_->member(victim_).LoseStore(); });
  }
  bool Repairs() {
    return cluster_->RunUntil([this] { return !repairer().busy(); }, 30 * kSecond);
  }

  void ExpectStuck(const std::string& reason) {
    EXPECT_FALSE(Repairs());
    EXPECT_THAT(std::string(MessageOf(repairer().last_error())), ::testing::HasSubstr(reason));
  }
  void ExpectLogKept() { EXPECT_EQ(disk().Contents(raft::SegmentName(raft::Generation{1})), "damaged"); }

  // Another member fails while the repair runs, and the leader directly after it.
  void DamageAmidFaults(std::uint64_t members) {
    Rng& rng = cluster_->rng();
    cluster_->Run(rng.Below(300 * kMillisecond));
    repairer().DamageAtRandom(rng.Between(1, members));
    cluster_->Run(rng.Below(20 * kMillisecond));
    const std::uint64_t second = rng.Between(1, members);
    if (rng.Chance(1, 4) && cluster_->member(second).up()) {
      cluster_->Crash(second, CrashKind::kPower);
      cluster_->Start(second);
    }
    ASSERT_TRUE(Repairs()) << repairer().last_error();
    if (const auto leader = cluster_->Leader(); leader && rng.Chance(1, 4)) {
      cluster_->Crash(*leader, CrashKind::kProcess);
      cluster_->Run(100 * kMillisecond);
      cluster_->Start(*leader);
    }
  }

  // The simulator's oracle checks every response, and that each start has all that the member acknowledged.
  void DamageAndHeal(std::uint64_t damages) {
    constexpr std::uint64_t kPerSeed = 25;
    Repairer::Counts total;
    std::uint64_t requests = 0;
    for (std::uint64_t seed = 1; seed <= damages / kPerSeed; ++seed) {
      SCOPED_TRACE(seed);
      const std::uint64_t members = seed % 4 == 0 ? 5 : 3;
      Start(members, seed);
      cluster_->AddClients(16, 2);
      for (std::uint64_t i = 0; i < kPerSeed; ++i) ASSERT_NO_FATAL_FAILURE(DamageAmidFaults(members));
      cluster_->HealAndCheck();
      total.by_entries += repairer().counts().by_entries;
      total.by_snapshot += repairer().counts().by_snapshot;
      total.crashes += repairer().counts().crashes;
      requests += cluster_->oracle().counts().writes + cluster_->oracle().counts().reads;
    }
    fmt::print(
        "{} damages: {} repaired with entries, {} with a snapshot; {} crashes of repairs; {} responses "
        "checked\n",
        damages, total.by_entries, total.by_snapshot, total.crashes, requests);
    EXPECT_GT(total.by_entries, damages / 10);
    EXPECT_GT(total.by_snapshot, damages / 10);
    EXPECT_GT(total.crashes, damages / 20);
  }

  std::optional<Cluster> cluster_;
  std::uint64_t leader_ = 0;
  std::uint64_t victim_ = 0;
  std::uint64_t other_ = 0;
};

TEST_F(RepairTest, FetchesEntriesAndKeepsTheVote) {
  Start();
  victim_ = leader_;
  const raft::Term term = cluster_->process(victim_).status().term;
  DamageLog();
  ASSERT_TRUE(Repairs());
  EXPECT_EQ(repairer().counts().by_snapshot, 0U);
  const raft::HardState kept{.term = term, .vote = raft::NodeId{victim_}};
  EXPECT_EQ(raft::ReadLogMetadata(disk()).value().value().hard_state, kept);
  cluster_->HealAndCheck();
}

TEST_F(RepairTest, RegainsEntriesThatNoPeerHasApplied) {
  Start();
  for (const std::uint64_t id : {leader_, other_}) cluster_->member(id).StallApplier(kSecond / 2);
  cluster_->Put(leader_, "key");
  cluster_->Run(50 * kMillisecond);
  const raft::Index acknowledged = cluster_->process(victim_).status().last;
  DamageLog();
  ASSERT_TRUE(Repairs());
  EXPECT_GT(cluster_->process(victim_).applied(), acknowledged);
}

TEST_F(RepairTest, CastsNoVoteWhileTheOnlyOtherCopyIsDown) {
  Start();
  cluster_->Isolate(other_);
  const auto put = cluster_->Put(leader_, "key");
  ASSERT_TRUE(cluster_->RunUntil([&] { return put->status.ok(); }, kSecond));
  cluster_->Crash(leader_, CrashKind::kProcess);
  cluster_->net().Heal();
  DamageLog();
  ExpectStuck("no healthy majority");
  EXPECT_EQ(cluster_->Leader(), std::nullopt);
  ExpectLogKept();
  cluster_->Start(leader_);
  ASSERT_TRUE(Repairs());
  cluster_->HealAndCheck();
}

TEST_F(RepairTest, NeverGuessesTheVote) {
  Start();
  repairer().Damage(victim_, [this] {
    DestroySegment();
    disk().Put(raft::kLogMetadataFile, "damaged");
  });
  ExpectStuck("term and vote are lost");
  ExpectLogKept();
}

TEST_F(RepairTest, QuarantinedPeerDoesNotCount) {
  Start();
  cluster_->process(other_).corruption_state().MarkCorrupt(kv::CorruptionKind::kDamage, "a table");
  DamageLog();
  ExpectStuck("it is quarantined");
  ExpectLogKept();
}

TEST_F(RepairTest, CopiesNothingFromADivergedPeer) {
  for (const std::uint64_t members : {3U, 5U}) {
    Start(members);
    victim_ = members;
    std::set<std::uint64_t> sources;
    repairer().SetTamper([&](std::uint64_t peer, const RepairRequest& request, Response& response) {
      if (request.has_snapshot()) sources.insert(peer);
      if (peer == 1 && response.ok()) response->set_digest(response->digest() + 1);
    });
    DamageStore();
    EXPECT_EQ(Repairs(), members == 5);
    EXPECT_FALSE(sources.contains(1));
    repairer().SetTamper(nullptr);
  }
}

TEST_F(RepairTest, ReplacesAStoreThatDiffersAfterTheEntries) {
  Start();
  repairer().SetTamper([](std::uint64_t, const RepairRequest&, Response& response) {
    if (response.ok()) response->set_digest(response->digest() + 1);
  });
  DamageLog();
  ASSERT_TRUE(Repairs());
  EXPECT_EQ(repairer().counts().by_snapshot, 1U);
}

TEST_F(RepairTest, KeepsAnIntactStoreThatDiffersOnlyFromAPeerAndItsCopy) {
  Start();
  repairer().SetTamper([this](std::uint64_t peer, const RepairRequest&, Response& response) {
    if (!response.ok()) return;
    response->set_digest(response->digest() + 1);
    response->set_unconfirmed_copy(peer == other_);
  });
  DamageLog();
  ASSERT_TRUE(Repairs());
  EXPECT_EQ(repairer().counts().by_snapshot, 0U);
}

TEST_F(RepairTest, KeepsAnIntactStoreAfterANetworkError) {
  Start();
  int calls = 0;
  repairer().SetTamper([&calls](std::uint64_t, const RepairRequest& request, Response& response) {
    if (request.has_entries_from() && ++calls == 1) response = absl::UnavailableError("connection reset");
  });
  DamageLog();
  ASSERT_TRUE(Repairs());
  EXPECT_EQ(repairer().counts().by_snapshot, 0U);
}

TEST_F(RepairTest, RejectsASnapshotFromBeforeTheFence) {
  Start();
  repairer().SetTamper([](std::uint64_t peer, const RepairRequest&, Response& response) {
    if (!response.ok()) response = kv::v1::RepairResponse();
    response->mutable_header()->set_member_id(peer);
    response->set_index(response->index() + 1000);
    response->set_digest(7);
  });
  DamageLog();
  ExpectStuck("it ends at entry");
  ExpectLogKept();
}

TEST_F(RepairTest, RejectsDataDamagedInTransit) {
  Start();
  repairer().SetTamper([](std::uint64_t, const RepairRequest& request, Response& response) {
    if (!response.ok()) return;
    for (auto& entry : *response->mutable_entries()) entry.mutable_payload()->push_back('x');
    if (request.has_chunk()) response->mutable_data()->back() ^= 1;
  });
  DamageLog();
  ExpectStuck("damaged in transit");
  ExpectLogKept();
}

TEST_F(RepairTest, ServesOnlyMembers) {
  Start();
  const auto code = [this](std::uint64_t cluster, std::uint64_t member, std::uint64_t incarnation) {
    RepairRequest request;
    request.set_cluster(cluster);
    request.set_member(member);
    request.set_incarnation(incarnation);
    request.set_snapshot(true);
    absl::StatusCode result = absl::StatusCode::kUnknown;
    cluster_->process(1).repair_service().Serve(
        request, [&](const Response& response) { result = response.status().code(); });
    return result;
  };
  EXPECT_EQ(code(1, 2, 2), absl::StatusCode::kOk);
  EXPECT_EQ(code(9, 2, 2), absl::StatusCode::kPermissionDenied);
  EXPECT_EQ(code(1, 9, 9), absl::StatusCode::kPermissionDenied);
  EXPECT_EQ(code(1, 2, 9), absl::StatusCode::kPermissionDenied);
}

TEST_F(RepairTest, SeededDamagesHeal) {
  const char* const wanted = std::getenv("CAIRN_DAMAGES");  // NOLINT(concurrency-mt-unsafe)
  DamageAndHeal(wanted == nullptr ? 50 : std::stoull(wanted));
}

TEST_F(RepairTest, SeededDamagesHealWithMoreSeeds) { DamageAndHeal(250); }

}  // namespace
}  // namespace cairn::sim
