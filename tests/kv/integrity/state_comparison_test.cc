// Three members that apply one log and compare what they have.
#include "kv/integrity/state_comparison.h"

#include <gtest/gtest.h>

#include <array>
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
#include "tests/kv/scripted_group.h"
#include "tests/kv/store/memory/memory_store_directory.h"

namespace cairn::kv::test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr int kMembers = 3;

Members AllMembers() {
  Members members;
  for (std::uint64_t id = 1; id <= kMembers; ++id) {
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

// What a member proposes is in the log at once; the first member leads.
class SharedLogGroup final : public raft::Group {
 public:
  SharedLogGroup(raft::NodeId self, std::vector<Payload>& log) : self_(self), log_(log) {}
  void Propose(Payload command, raft::ProposeDone done) override {
    log_.push_back(std::move(command));
    done(std::make_unique<KvResult>());
  }
  void ReadBarrier(raft::ReadDone /*done*/) override {}
  [[nodiscard]] raft::GroupStatus status() const override {
    raft::GroupStatus status;
    status.self = self_;
    status.leader = raft::NodeId{1};
    return status;
  }
  [[nodiscard]] bool has_leader() const override { return true; }
  void TransferLeadership(std::optional<raft::NodeId> /*to*/,
                          absl::AnyInvocable<void(absl::Status)> /*done*/) override {}
  void ChangeMembership(raft::MembershipChange /*change*/, raft::ProposeDone /*done*/) override {}

 private:
  const raft::NodeId self_;
  std::vector<Payload>& log_;
};

struct ComparedMember {
  ComparedMember(std::uint64_t number, std::vector<Payload>& log) : id(number), detector(id), group(id, log) {
    DatabaseOptions options;
    options.detector = &detector;
    database = *KvDatabase::OpenInMemory(store_directory, options, AllMembers());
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
  DivergenceDetector detector;
  SharedLogGroup group;
  CorruptionState corruption_state;
  std::unique_ptr<KvDatabase> database;
  StateComparison comparison{
      group,
      detector,
      corruption_state,
      {.digest = [this] { return database->digest(); }, .alarms = [this] { return database->alarms(); }},
      {.self = id}};
};

class StateComparisonTest : public testing::Test {
 protected:
  // All that are not away act for some seconds, and apply what is in the log.
  void Run(seconds time) {
    for (const auto end = now_ + time; now_ < end; now_ += milliseconds(100)) {
      for (ComparedMember* member : members()) member->comparison.Step(now_);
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
    log_.push_back(PutCommand("k", "right"));
    CatchUp();
  }
  std::vector<ComparedMember*> members() {
    std::vector<ComparedMember*> present;
    for (std::size_t i = 0; i < kMembers; ++i) {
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

  std::vector<Payload> log_;
  std::array<std::unique_ptr<ComparedMember>, kMembers> members_ = {
      std::make_unique<ComparedMember>(1, log_), std::make_unique<ComparedMember>(2, log_),
      std::make_unique<ComparedMember>(3, log_)};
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
    detector_.OnReport({.member = raft::NodeId{2}, .index = raft::Index{index}, .digest = 8}, std::nullopt,
                       AllMembers().config);
    detector_.OnReport({.member = raft::NodeId{1}, .index = raft::Index{index}, .digest = 7}, std::nullopt,
                       AllMembers().config);
  }
  void Decide(std::uint64_t index) {
    detector_.OnReport({.member = raft::NodeId{3}, .index = raft::Index{index}, .digest = 7}, std::nullopt,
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
