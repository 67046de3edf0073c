#include "kv/lease/expiry.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

#include "cairn/command.pb.h"
#include "kv/model/command.h"
#include "raft/base/join_text.h"
#include "tests/kv/scripted_group.h"

namespace cairn::kv::test {
namespace {

using std::chrono::milliseconds;

class Expiry : public testing::Test {
 protected:
  void Step(std::int64_t at_ms) { expiry_->Step(start_ + milliseconds(at_ms)); }

  // The ids in the only proposal, which stays pending; or "none".
  [[nodiscard]] std::string Proposed() const {
    if (group_.proposals.empty()) return "none";
    EXPECT_EQ(group_.proposals.size(), 1U);
    const auto command = DecodeCommand(group_.proposals.front().first.bytes());
    EXPECT_EQ(command->kind, CommandKind::kLeaseExpire);
    v1::ExpireLeases body;
    EXPECT_TRUE(body.ParseFromArray(command->body.data(), static_cast<int>(command->body.size())));
    std::string leases = fmt::format("[{}]", JoinText(body.ids(), " "));
    if (body.sessions().empty()) return leases;
    return fmt::format("{} and sessions [{}]", leases, JoinText(body.sessions(), " "));
  }

  // Completes the proposal; if it is applied, its leases are removed.
  void Respond(absl::Status status) {
    auto [command, done] = std::move(group_.proposals.front());
    group_.proposals.pop_front();
    if (!status.ok()) return done(std::move(status));
    v1::ExpireLeases body;
    const auto decoded = DecodeCommand(command.bytes());
    ASSERT_TRUE(body.ParseFromArray(decoded->body.data(), static_cast<int>(decoded->body.size())));
    for (const std::int64_t id : body.ids()) table_->Remove(LeaseId{id});
    for (const std::int64_t id : body.sessions()) sessions_->Remove(SessionId{id});
    done(std::make_unique<raft::ApplyResult>());
  }

  void Add(std::int64_t id, std::uint64_t deadline) {
    table_->Add(LeaseId{id}, {.ttl_seconds = 1, .deadline = ClusterTime{deadline}});
  }

  const std::chrono::steady_clock::time_point start_{std::chrono::seconds(1000)};
  ScriptedGroup group_;
  std::shared_ptr<LeaseTable> table_ = std::make_shared<LeaseTable>();
  std::shared_ptr<SessionTable> sessions_ = std::make_shared<SessionTable>();
  ClusterTime time_{10'000};
  bool held_ = false;
  std::int64_t too_large_ = 0;  // The keys of the leases up to this one do not fit.
  const std::shared_ptr<void> claim_ = std::make_shared<int>();
  std::unique_ptr<LeaseExpiry> expiry_ = std::make_unique<LeaseExpiry>(
      group_,
      [this] {
        return LeaseState{.leases = table_, .sessions = sessions_, .time = time_, .expiry_suspended = held_};
      },
      LeaseExpiryOptions{.election_timeout = milliseconds(400),
                         .leases_per_entry = 2,
                         .claim_space = [this](LeaseId id) -> LeaseExpiryOptions::SpaceClaim {
                           if (id.value() <= too_large_) return std::nullopt;
                           return claim_;
                         }});
};

TEST_F(Expiry, ProposesAGracePeriodAfterTheDeadlineAndNotBefore) {
  Add(7, 9'301);
  Step(0);
  EXPECT_EQ(Proposed(), "[]") << "each step moves the time during the grace period";
  time_ = ClusterTime{10'001};
  Respond(absl::OkStatus());
  EXPECT_EQ(Proposed(), "[7]");
}

TEST_F(Expiry, RunsOnlyOnTheLeader) {
  Add(7, 1);
  group_.leads = false;
  Step(0);
  Step(5000);
  EXPECT_EQ(Proposed(), "none");
  group_.leads = true;
  Step(5001);
  EXPECT_EQ(Proposed(), "[7]");
}

TEST_F(Expiry, ExpiresNothingWhileSuspended) {
  Add(7, 1);
  held_ = true;
  Step(0);
  EXPECT_EQ(Proposed(), "none");
  held_ = false;
  Step(1);
  EXPECT_EQ(Proposed(), "[7]");
}

TEST_F(Expiry, ChainsProposalsWithOneInFlight) {
  for (std::int64_t id = 1; id <= 5; ++id) Add(id, static_cast<std::uint64_t>(id));
  Step(0);
  Step(1);
  EXPECT_EQ(Proposed(), "[1 2]");
  Respond(absl::OkStatus());
  EXPECT_EQ(Proposed(), "[3 4]");
  Respond(absl::OkStatus());
  EXPECT_EQ(Proposed(), "[5]");
  Respond(absl::OkStatus());
  EXPECT_EQ(Proposed(), "none");
}

TEST_F(Expiry, LeasesWhoseKeysDoNotFitWaitAndHoldUpNoOther) {
  for (std::int64_t id = 1; id <= 3; ++id) Add(id, static_cast<std::uint64_t>(id));
  too_large_ = 2;
  Step(0);
  EXPECT_EQ(Proposed(), "[]");
  Respond(absl::OkStatus());
  EXPECT_EQ(Proposed(), "none");
  Step(1);
  EXPECT_EQ(Proposed(), "[3]");
  EXPECT_EQ(claim_.use_count(), 2);
  Respond(absl::OkStatus());
  EXPECT_EQ(claim_.use_count(), 1);
  too_large_ = 0;
  Step(1000);
  EXPECT_EQ(Proposed(), "[1 2]");
}

TEST_F(Expiry, RetriesAtTheNextStep) {
  Add(7, 1);
  Step(0);
  Respond(raft::MakeRaftError(raft::RaftError::kLost, "the leader changed"));
  EXPECT_EQ(Proposed(), "none");
  Step(1);
  EXPECT_EQ(Proposed(), "[7]");
}

// Design 4.1: without entries cluster time stands still, and with it every deadline.
TEST_F(Expiry, AdvancesClusterTimeWhileLeasesExist) {
  Step(0);
  Step(5000);
  EXPECT_EQ(Proposed(), "none") << "there is no lease";
  Add(7, 13'000);  // So near that the least interval applies.
  Step(5001);
  EXPECT_EQ(Proposed(), "none") << "nobody knows yet how long the time has stood still";
  Step(5101);
  EXPECT_EQ(Proposed(), "[]");
  Respond(absl::OkStatus());
  time_ = ClusterTime{10'300};
  Step(5200);
  Step(5274);
  EXPECT_EQ(Proposed(), "none") << "the last entry is younger than the least interval";
  time_ = ClusterTime{10'400};  // Another entry has come.
  Step(5300);
  Step(5374);
  EXPECT_EQ(Proposed(), "none");
  Step(5400);
  EXPECT_EQ(Proposed(), "[]");
}

TEST_F(Expiry, TreatsSessionsLikeLeases) {
  sessions_->Add(SessionId{5}, {.ttl_seconds = 1, .deadline = ClusterTime{10'000}});
  Step(0);
  Step(100);
  EXPECT_EQ(Proposed(), "[]") << "it is over, but not by the grace period";
  Respond(absl::OkStatus());
  time_ = ClusterTime{10'700};
  Step(101);
  EXPECT_EQ(Proposed(), "[] and sessions [5]");
}

TEST_F(Expiry, CanBeDestroyedWithAProposalInFlight) {
  for (std::int64_t id = 1; id <= 3; ++id) Add(id, 1);
  Step(0);
  expiry_.reset();
  Respond(absl::OkStatus());
  EXPECT_EQ(Proposed(), "none");
}

class ExpiryOrderTest : public testing::Test {
 protected:
  // IDs from 1 to `count`. The highest has the earliest deadline.
  void Grant(std::size_t count) {
    for (std::size_t id = 1; id <= count; ++id)
      table_.Add(LeaseId{static_cast<std::int64_t>(id)},
                 {.ttl_seconds = 1, .deadline = ClusterTime{1000 - id}});
  }
  std::vector<LeaseId> Due() { return order_.Next(table_, ClusterTime{1000}); }
  std::string Listed() { return JoinText(Due(), " "); }

  LeaseTable table_;
  ExpiryOrder order_{2};
};

TEST_F(ExpiryOrderTest, ASmallBacklogGoesByDeadline) {
  Grant(2 * ExpiryOrder::kMinPassEntries - 1);
  EXPECT_EQ(Listed(), "31 30");
}

TEST_F(ExpiryOrderTest, APassRepeatsLeasesUntilTheyAreRemovedOrRenewed) {
  Grant(2 * ExpiryOrder::kMinPassEntries);
  EXPECT_EQ(Listed(), "1 2");
  table_.Remove(LeaseId{1});
  table_.SetDeadline(LeaseId{3}, ClusterTime{1001});
  EXPECT_EQ(Listed(), "2 4");
}

TEST_F(ExpiryOrderTest, LaterLeasesWaitForTheEndOfThePass) {
  Grant(2 * ExpiryOrder::kMaxPassEntries + 3);
  EXPECT_EQ(Listed(), "4 5");
  for (std::size_t entry = 0; entry < ExpiryOrder::kMaxPassEntries; ++entry) {
    for (const LeaseId id : Due()) table_.Remove(id);
  }
  EXPECT_EQ(Listed(), "3 2");
}

}  // namespace
}  // namespace cairn::kv::test
