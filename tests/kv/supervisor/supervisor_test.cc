#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tests/kv/supervisor/supervisors.h"

namespace cairn::kv::supervisor {
namespace {

using testing::ElementsAre;

class ManagedSupervisors : public Supervisors {
 protected:
  void StartManaged(const char* third_token) {
    Members members = *members_;
    members.declared_size = 3;
    members_ = std::make_shared<const Members>(std::move(members));
    StartAll([&](std::uint64_t id, Options& options) {
      options.self_managed = true;
      options.token = id == 3 ? third_token : "token";
      options.founders = {{"http://n1"}, {"http://n2"}, {"http://n3"}};
      options.mount_points = {"/data"};
    });
    Pass(3);
  }
};

TEST_F(Supervisors, AMemberDialsEarlyOnlyIfItsUrlIsKnownToHang) {
  StartAll();
  Pass(2);
  EXPECT_TRUE(all_[2].early_dials.empty());
  all_[2].runs = false;
  all_[2].is_paused = true;
  Pass(10);
  Process& restarted = Start(3, OptionsOf(3));
  restarted.is_hidden = true;
  restarted.dials = false;
  Tick();
  EXPECT_THAT(restarted.early_dials, ElementsAre(raft::NodeId{1}, raft::NodeId{2}));
}

TEST_F(Supervisors, AReportThatWasOvertakenIsNoEvidenceOfAnOlderLog) {
  StartAll();
  Pass(2);
  all_[2].runs = all_[0].dials = all_[1].dials = false;
  Process& restarted = Start(3, OptionsOf(3));
  restarted.dials = false;
  Tick();
  const v1::PeerReport first = restarted.supervisor.Respond(restarted.facts, {});
  v1::PeerReport second = first;
  second.mutable_last_entry()->set_index(105);
  second.set_acknowledged(105);
  Process& peer = all_[1];
  EXPECT_EQ(peer.supervisor.Respond(peer.facts, second).caller_rejection(), "");
  const v1::PeerReport response = peer.supervisor.Respond(peer.facts, first);
  EXPECT_EQ(response.caller_acknowledged(), 105u);
  EXPECT_EQ(response.caller_rejection(), "");
}

TEST_F(Supervisors, AMemberThatLagsGetsAdviceOnALostQuorumOnlyIfNoPeerHasALeader) {
  StartAll();
  Pass(2);
  Process& lagging = all_[2];
  const auto has_advice = [&lagging] {
    return std::ranges::any_of(lagging.events, [](const SupervisorEvent& event) {
      return event.text.find("lacks committed entries") != std::string::npos;
    });
  };
  cut_.emplace(0, 2);
  all_[0].last = raft::Index{200};
  raft::Lineage known;
  known.committed = {.term = raft::Term{1}, .index = all_[0].last};
  ASSERT_TRUE(lagging.lineage.Accept(raft::NodeId{2}, known).ok());
  Pass(30);
  EXPECT_FALSE(has_advice());
  all_[0].runs = false;
  Pass(10);
  EXPECT_TRUE(has_advice());
}

// A proposal can be lost, and the copy would then stay as current as the member.
TEST_F(Supervisors, TheEntryThatMakesACopyOlderIsProposedEachSecondUntilItIsAppended) {
  StartAll();
  Pass(2);
  Supervisor& leader = all_[0].supervisor;
  Facts facts = all_[0].facts;
  raft::Hello copy{.cluster = facts.raft.cluster,
                   .member = raft::NodeId{3},
                   .receiver = facts.raft.self,
                   .incarnation = raft::Incarnation{3}};
  copy.run = raft::RunId{99};
  copy.last = facts.raft.last;
  std::vector<int> proposed;
  for (int tick = 0; tick < 20; ++tick) {
    facts.now += Timing::kTick;
    ++facts.streams.at(copy.member).frames_received;
    if (tick == 10) facts.raft.last = Next(facts.raft.last);
    ASSERT_FALSE(leader.AdmitsStream(facts, copy, /*dialled=*/false));
    if (leader.RunStep(facts, std::nullopt).appends_entry) proposed.push_back(tick);
  }
  EXPECT_THAT(proposed, ElementsAre(0, 4, 8));
}

TEST_F(ManagedSupervisors, AnIdleClusterMakesNoCalls) {
  StartManaged("token");
  for (Process& process : all_) process.calls = 0;
  Pass(600);
  for (Process& process : all_) {
    EXPECT_EQ(process.calls, 0);
    EXPECT_TRUE(Describe(process).replacement_problems().empty());
  }
}

TEST_F(ManagedSupervisors, AllReportAnotherTokenAndASecretThatChangesLater) {
  StartManaged("other");
  all_[1].facts.secret_fingerprint = 7;
  Pass(1);
  for (Process& process : all_) {
    EXPECT_THAT(
        Describe(process).replacement_problems(),
        ElementsAre("The members differ in --initial-cluster-token: one value on n1, n2; another on n3.",
                    "The members differ in the secret of --join-secret-file: one value on n1, n3; "
                    "another on n2."));
  }
}

TEST_F(ManagedSupervisors, AnEmptyProcessLearnsWhereItsPredecessorHadAVolume) {
  StartManaged("token");
  all_[2].runs = false;
  Pass(60);
  v1::PeerReport caller;
  caller.mutable_probe()->set_state(v1::MemberProbe::EMPTY);
  caller.mutable_probe()->add_peer_urls("http://n3");
  const v1::MemberProbe response = all_[1].supervisor.Respond(all_[1].facts, caller).probe();
  EXPECT_TRUE(response.lists_caller());
  EXPECT_THAT(response.caller_mount_points(), ElementsAre("/data"));
  EXPECT_THAT(response.leader_urls(), ElementsAre("http://n1"));
}

TEST_F(ManagedSupervisors, AMemberThatAdvertisesAnotherUrlDoesNotClaimItsRecordedOne) {
  StartManaged("token");
  Options options = all_[2].options;
  options.peer_urls = {"http://staging"};
  Process& forced = Start(3, options);
  Pass(1);
  v1::PeerReport caller;
  caller.mutable_probe()->set_state(v1::MemberProbe::EMPTY);
  caller.mutable_probe()->add_peer_urls("http://n3");
  EXPECT_FALSE(forced.supervisor.Respond(forced.facts, caller).probe().lists_caller());
}

TEST_F(ManagedSupervisors, ALeaderThatIsUnknownReportsLostEntriesThreeTimesWithPauses) {
  StartManaged("token");
  Supervisor& supervisor = all_[2].supervisor;
  Facts facts = all_[2].facts;
  facts.raft.leader = raft::NodeId{9};
  v1::PeerReport leader;
  leader.mutable_probe()->set_state(v1::MemberProbe::RUNNING);
  leader.mutable_probe()->set_cluster(1);
  leader.mutable_probe()->set_member(9);
  leader.mutable_probe()->set_probe_leader(true);
  for (int round = 0; round < 3; ++round) {
    EXPECT_FALSE(supervisor.RunStep(facts, std::nullopt).stop);
    for (int call = 0; call < 5; ++call) EXPECT_TRUE(supervisor.Respond(facts, leader).has_probe());
    facts.now += std::chrono::seconds(1);
  }
  const Acts acts = supervisor.RunStep(facts, std::nullopt);
  ASSERT_TRUE(acts.stop);
  EXPECT_EQ(acts.stop->kind, Acts::Stop::Kind::kIdentityLost);
}

TEST_F(ManagedSupervisors, ANamesakeWaitsWhileAnyMemberReachesTheOriginal) {
  StartManaged("token");
  const Applicant namesake{.member = {.id = raft::NodeId{9},
                                      .name = "n3",
                                      .peer_urls = {"http://elsewhere"},
                                      .incarnation = raft::Incarnation{9}}};
  cut_.emplace(0, 2);
  Pass(30);
  EXPECT_FALSE(all_[0].supervisor.PlanEnrollment(all_[0].facts, namesake).ok());
  cut_.emplace(1, 2);
  Pass(13);
  EXPECT_TRUE(all_[0].supervisor.PlanEnrollment(all_[0].facts, namesake).ok());
}

}  // namespace
}  // namespace cairn::kv::supervisor
