// Members that apply one log and compare what they have.
#include "kv/integrity/state_comparison.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "etcd/rpc.pb.h"
#include "kv/apply/database.h"
#include "kv/apply/kv_result.h"
#include "kv/model/command.h"
#include "raft/base/rng.h"
#include "tests/kv/scripted_group.h"
#include "tests/kv/store/memory/memory_store_directory.h"

namespace cairn::kv::test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

Members AllMembers(std::uint64_t count = 3) {
  Members members;
  for (std::uint64_t id = 1; id <= count; ++id) {
    members.config.voters.emplace_back(id);
    members.members.push_back({.id = raft::NodeId{id}});
  }
  return members;
}

Payload PutCommand(const std::string& key, const std::string& value) {
  etcdserverpb::PutRequest put;
  put.set_key(key);
  put.set_value(value);
  return EncodeCommand(CommandKind::kPut, put.SerializeAsString());
}

// What a member proposes is in the log at once.
class SharedLogGroup final : public raft::Group {
 public:
  SharedLogGroup(raft::NodeId self, std::vector<Payload>& log, const raft::NodeId& leader)
      : self_(self), log_(log), leader_(leader) {}
  void Propose(Payload command, raft::ProposeDone done) override {
    log_.push_back(std::move(command));
    done(std::make_unique<KvResult>());
  }
  void ReadBarrier(raft::ReadDone /*done*/) override {}
  [[nodiscard]] raft::GroupStatus status() const override {
    raft::GroupStatus status;
    status.self = self_;
    status.leader = leader_;
    return status;
  }
  [[nodiscard]] bool has_leader() const override { return true; }
  void TransferLeadership(std::optional<raft::NodeId> /*to*/,
                          absl::AnyInvocable<void(absl::Status)> /*done*/) override {}
  void ChangeMembership(raft::MembershipChange /*change*/, raft::ProposeDone /*done*/) override {}

 private:
  const raft::NodeId self_;
  std::vector<Payload>& log_;
  const raft::NodeId& leader_;
};

struct ComparedMember {
  ComparedMember(const SharedLogGroup& its_group, std::uint64_t size)
      : id(its_group.status().self), group(its_group) {
    Start(AllMembers(size));
  }

  void Start(const Members& bootstrap) {
    detector = std::make_unique<DivergenceDetector>(id);
    DatabaseOptions options;
    options.detector = detector.get();
    database = *KvDatabase::OpenInMemory(store_directory, options, bootstrap);
    comparison = std::make_unique<StateComparison>(
        group, *detector, corruption_state,
        StateComparison::State{.digest = [this] { return database->digest(); },
                               .alarms = [this] { return database->alarms(); },
                               .is_unconfirmed_copy = [this] { return database->is_unconfirmed_copy(); }},
        StateComparisonOptions{.self = id});
  }

  void Restart() {
    ASSERT_EQ(database->Close(), absl::OkStatus());
    database.reset();
    Start({});
  }

  // As a new member does, or one that is too far behind.
  void InstallSnapshotOf(const ComparedMember& sender) {
    const auto source = sender.database->state_machine().OpenSnapshot().value();
    auto sink = database->state_machine().ReceiveSnapshot(source->meta(), source->manifest()).value();
    std::string bytes;
    ASSERT_EQ(source->Read(0, 0, source->files().front().size, bytes), absl::OkStatus());
    ASSERT_EQ(sink->Write(sink->next(), bytes), absl::OkStatus());
    ASSERT_EQ(sink->Finish(), absl::OkStatus());
    ASSERT_EQ(database->state_machine().Install(std::move(sink)), absl::OkStatus());
    has_diverged = sender.has_diverged;
  }

  void Apply(const Payload& command) {
    std::vector<raft::ApplyItem> items(1);
    raft::Entry& entry = items[0].entry;
    const raft::Index next = Next(database->state_machine().recovered().last.index);
    entry.id = {.term = raft::Term{1}, .index = next};
    entry.kind = raft::EntryKind::kCommand;
    entry.payload = command;
    ASSERT_TRUE(database->state_machine().Apply(items).ok());
  }

  const raft::NodeId id;
  MemoryStoreDirectory store_directory;
  std::unique_ptr<DivergenceDetector> detector;
  SharedLogGroup group;
  CorruptionState corruption_state;
  std::unique_ptr<KvDatabase> database;
  std::unique_ptr<StateComparison> comparison;
  bool has_diverged = false;
};

class StateComparisonTest : public testing::Test {
 protected:
  StateComparisonTest() { Found(3); }

  void Found(std::uint64_t size) {
    members_.clear();
    log_.clear();
    away_.reset();
    leader_ = raft::NodeId{1};
    for (std::uint64_t id = 1; id <= size; ++id)
      members_.push_back(
          std::make_unique<ComparedMember>(SharedLogGroup(raft::NodeId{id}, log_, leader_), size));
  }
  // All that are not away act for some seconds, and apply what is in the log.
  void Run(milliseconds time) {
    for (const auto end = now_ + time; now_ < end; now_ += milliseconds(100)) {
      for (ComparedMember* member : members()) member->comparison->Step(now_);
      CatchUp();
    }
  }
  void CatchUp() {
    for (ComparedMember* member : members()) {
      const std::size_t applied = member->database->state_machine().recovered().last.index.value();
      for (std::size_t i = applied; i < log_.size(); ++i) member->Apply(log_[i]);
    }
  }
  // What `diverged` applies in place of what is in the log has the same form, and another value.
  void PutWithDivergence(std::size_t diverged, const std::string& other_value) {
    CatchUp();
    members_[diverged]->Apply(PutCommand("k", other_value));
    members_[diverged]->has_diverged = true;
    log_.push_back(PutCommand("k", "right"));
    CatchUp();
  }
  std::vector<ComparedMember*> members() {
    std::vector<ComparedMember*> present;
    for (std::size_t i = 0; i < members_.size(); ++i) {
      if (away_ != i) present.push_back(members_[i].get());
    }
    return present;
  }
  [[nodiscard]] std::string Quarantined() const {
    std::string quarantined;
    for (const auto& member : members_) {
      if (member->corruption_state.is_corrupt()) quarantined += fmt::format("{} ", member->id);
    }
    return quarantined;
  }
  [[nodiscard]] const Alarms& alarms() const { return *members_[0]->database->alarms(); }

  [[nodiscard]] bool HasUnconfirmedCopy() const {
    return std::ranges::any_of(members_,
                               [](const auto& each) { return each->database->is_unconfirmed_copy(); });
  }

  void InjectFault(Rng& rng) {
    const std::size_t chosen = rng.Below(members_.size());
    ComparedMember& member = *members_[chosen];
    const ComparedMember& leader = *members_[leader_.value() - 1];
    const bool is_outvoted = member.corruption_state.is_corrupt() || member.detector->findings().minority;
    if (&member == &leader || is_outvoted) return;
    switch (rng.Below(5)) {
      case 0:
        return member.Restart();
      case 1:
        away_ = away_ ? std::nullopt : std::optional(chosen);
        return CatchUp();
      case 2:
        if (away_ != chosen) leader_ = member.id;
        return;
      default:
        if (!leader.corruption_state.is_corrupt()) member.InstallSnapshotOf(leader);
    }
  }

  // Ends the faults, and gives the members time to compare.
  void Heal() {
    away_.reset();
    for (const auto& member : members_) {
      if (!member->corruption_state.is_corrupt()) leader_ = member->id;
    }
    log_.insert(log_.end(), 2, PutCommand("other", "last"));
    Run(seconds(10));
  }

  std::vector<Payload> log_;
  raft::NodeId leader_;
  std::vector<std::unique_ptr<ComparedMember>> members_;
  std::optional<std::size_t> away_;
  StateComparison::Clock::time_point now_{};
};

TEST_F(StateComparisonTest, EqualMembersCostOneEntryForEachIntervalWithWrites) {
  for (int i = 0; i < 5; ++i) {
    log_.push_back(PutCommand("k", std::to_string(i)));
    Run(seconds(1));
  }
  Run(seconds(1));
  const std::size_t entries = log_.size();
  EXPECT_LE(entries, 5U + 6U);
  Run(seconds(20));
  EXPECT_EQ(log_.size(), entries) << "nothing was written";
  EXPECT_EQ(Quarantined(), "");
  EXPECT_EQ(alarms(), Alarms{});
}

TEST_F(StateComparisonTest, OnlyTheFollowerInTheMinorityIsMarkedCorrupt) {
  PutWithDivergence(2, "wrong");
  Run(seconds(2));
  EXPECT_EQ(Quarantined(), "3 ");
  EXPECT_EQ(alarms().quarantined, std::vector{raft::NodeId{3}});
  EXPECT_FALSE(alarms().Has(AlarmType::kCorrupt)) << "that would stop the writes of all";
  const std::size_t entries = log_.size();
  Run(seconds(20));
  EXPECT_EQ(log_.size(), entries) << "all has been said";
}

TEST_F(StateComparisonTest, ALeaderInTheMinorityIsMarkedCorrupt) {
  PutWithDivergence(0, "wrong");
  Run(seconds(2));
  EXPECT_EQ(Quarantined(), "1 ");
}

TEST_F(StateComparisonTest, WithoutAMajorityRaisesTheAlarmAndQuarantinesNoMember) {
  CatchUp();
  members_[0]->Apply(PutCommand("k", "one"));
  members_[1]->Apply(PutCommand("k", "two"));
  members_[2]->Apply(PutCommand("k", "three"));
  log_.push_back(PutCommand("k", "none of them"));
  Run(seconds(4));
  EXPECT_FALSE(alarms().Has(AlarmType::kCorrupt)) << "who is away may decide";
  Run(seconds(4));
  EXPECT_TRUE(alarms().Has(AlarmType::kCorrupt));
  EXPECT_EQ(Quarantined(), "");
}

TEST_F(StateComparisonTest, AReturningMemberBreaksTheTie) {
  away_ = 2;
  PutWithDivergence(1, "wrong");
  Run(seconds(2));
  EXPECT_EQ(Quarantined(), "") << "one against one";
  away_.reset();
  CatchUp();
  Run(seconds(2));
  EXPECT_EQ(Quarantined(), "2 ");
  EXPECT_FALSE(alarms().Has(AlarmType::kCorrupt));
}

TEST_F(StateComparisonTest, ADivergedLeaderAndItsCopyDoNotOutvoteTheCorrectMember) {
  PutWithDivergence(0, "wrong");
  members_[2]->InstallSnapshotOf(*members_[0]);
  members_[2]->Restart();
  Run(seconds(8));
  EXPECT_EQ(Quarantined(), "");
  EXPECT_TRUE(alarms().Has(AlarmType::kCorrupt));
}

TEST_F(StateComparisonTest, ACopyIsConfirmedAtOnceAndThenCounts) {
  log_.push_back(PutCommand("other", "1"));
  Run(seconds(2));
  members_[2]->InstallSnapshotOf(*members_[0]);
  Run(milliseconds(200));
  EXPECT_FALSE(HasUnconfirmedCopy());
  PutWithDivergence(1, "wrong");
  Run(seconds(2));
  EXPECT_EQ(Quarantined(), "2 ");
}

// In two of three runs one member diverges, the leader or any other, and may then send snapshots.
TEST_F(StateComparisonTest, SeededFaultsNeverQuarantineACorrectMember) {
  int ties = 0;
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    SCOPED_TRACE(seed);
    Rng rng(seed);
    Found(seed % 2 == 0 ? 3 : 5);
    const std::uint64_t diverges_at = rng.Below(30);
    for (std::uint64_t step = 0; step < 20; ++step) {
      log_.push_back(PutCommand("other", std::to_string(step)));
      Run(milliseconds(100 * rng.Between(1, 8)));
      const std::size_t victim = rng.Chance(1, 2) ? leader_.value() - 1 : rng.Below(members_.size());
      if (step == diverges_at && away_ != victim) PutWithDivergence(victim, "wrong");
      for (std::uint64_t faults = rng.Below(3); faults > 0; --faults) InjectFault(rng);
    }
    Heal();
    const auto diverged =
        std::ranges::count_if(members_, [](const auto& each) { return each->has_diverged; });
    const bool is_tie = alarms().Has(AlarmType::kCorrupt);
    ties += is_tie ? 1 : 0;
    for (const auto& member : members_) {
      const bool is_quarantined = member->corruption_state.is_corrupt();
      ASSERT_TRUE(member->has_diverged || !is_quarantined) << member->id.value();
      // Once snapshots have replaced every correct state, nothing shows the divergence.
      if (member->has_diverged && diverged < std::ssize(members_)) {
        ASSERT_TRUE(is_quarantined || is_tie) << member->id.value();
      }
    }
    if (diverges_at < 20) continue;
    const std::size_t entries = log_.size();
    Run(seconds(5));
    ASSERT_FALSE(is_tie);
    ASSERT_FALSE(HasUnconfirmedCopy());
    ASSERT_EQ(log_.size(), entries);
  }
  EXPECT_GT(ties, 10);
}

// What one member proposes, and when.
class SingleMemberComparison : public testing::Test {
 protected:
  // Steps for some time, ten times a second; proposals complete at once.
  std::vector<CommandKind> During(milliseconds time) {
    std::vector<CommandKind> proposed;
    for (const auto end = now_ + time; now_ < end; now_ += milliseconds(100)) {
      comparison_.Step(now_);
      while (!group_.proposals.empty()) {
        proposed.push_back(DecodeCommand(group_.proposals.front().first.bytes())->kind);
        group_.Respond(std::make_unique<KvResult>());
      }
      if (writes_) digest_.index = raft::Index{digest_.index.value() + 10};
    }
    return proposed;
  }
  // The second of three members says that it has something else.
  void Disagree(std::uint64_t index) {
    detector_.OnReport({.member = raft::NodeId{2}, .index = raft::Index{index}, .digest = 8}, {},
                       AllMembers().config);
    detector_.OnReport({.member = raft::NodeId{1}, .index = raft::Index{index}, .digest = 7}, {},
                       AllMembers().config);
  }
  void Decide(std::uint64_t index) {
    detector_.OnReport({.member = raft::NodeId{3}, .index = raft::Index{index}, .digest = 7}, {},
                       AllMembers().config);
  }

  ScriptedGroup group_;
  DivergenceDetector detector_{raft::NodeId{1}};
  CorruptionState corruption_state_;
  StateDigest digest_{.index = raft::Index{100}, .value = 7};
  bool writes_ = false;
  Alarms alarms_;
  StateComparison comparison_{group_,
                              detector_,
                              corruption_state_,
                              {.digest = [this] { return digest_; },
                               .alarms = [this] { return std::make_shared<const Alarms>(alarms_); }},
                              {.self = raft::NodeId{1}}};
  StateComparison::Clock::time_point now_{};
};

using Kinds = std::vector<CommandKind>;

TEST_F(SingleMemberComparison, HasOneProposalInFlight) {
  for (int i = 0; i < 50; ++i) {
    digest_.index = raft::Index{100U + 10U * static_cast<unsigned>(i)};
    comparison_.Step(now_ + seconds(i));
  }
  EXPECT_EQ(group_.proposals.size(), 1U);
}

TEST_F(SingleMemberComparison, ReportsOnceInAnInterval) {
  writes_ = true;
  EXPECT_EQ(During(seconds(3)), Kinds(3, CommandKind::kReportDigest));
}

TEST_F(SingleMemberComparison, ACorruptLeaderReportsNoDigests) {
  writes_ = true;
  corruption_state_.MarkCorrupt(CorruptionKind::kDamage, "a table");
  alarms_.quarantined = {raft::NodeId{1}};
  EXPECT_EQ(During(seconds(3)), Kinds());
}

TEST_F(SingleMemberComparison, ReportsThatItIsNoLongerCorrupt) {
  alarms_.quarantined = {raft::NodeId{1}};
  EXPECT_EQ(During(milliseconds(100)), Kinds{CommandKind::kReportCorruptionState});
}

TEST_F(SingleMemberComparison, StartsNewRoundsWhileThereIsNoMajority) {
  writes_ = true;
  Disagree(100);
  EXPECT_EQ(During(seconds(3)), Kinds(3, CommandKind::kReportDigest))
      << "whoever was away may have forgotten";
}

TEST_F(SingleMemberComparison, RaisesTheAlarmOnce) {
  Disagree(100);
  During(seconds(5));
  EXPECT_EQ(During(milliseconds(100)), Kinds{CommandKind::kAlarm});
  alarms_.raised = {{.member = 1, .type = AlarmType::kCorrupt}};
  EXPECT_EQ(During(seconds(9)), Kinds());
}

TEST_F(SingleMemberComparison, EachMismatchGetsItsOwnTimeout) {
  Disagree(100);
  During(seconds(4));
  Decide(100);
  During(seconds(4));
  Disagree(200);
  EXPECT_EQ(During(seconds(4)), Kinds());
}

}  // namespace
}  // namespace cairn::kv::test
