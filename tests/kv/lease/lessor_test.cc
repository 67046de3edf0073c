#include "kv/lease/lessor.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "cairn/command.pb.h"
#include "etcd/rpc.pb.h"
#include "kv/model/command.h"
#include "raft/base/rng.h"

namespace cairn::kv::test {
namespace {

// The test is the log and the applier. Cluster time equals the leader's clock, in milliseconds.
class LessorTest : public testing::Test {
 protected:
  void Grant(std::int64_t id, std::uint64_t deadline) {
    table_->Add(LeaseId{id}, {.ttl_seconds = 10, .deadline = ClusterTime{deadline}});
  }
  raft::Index Append(Payload command) {
    const raft::Index index{log_.size() + 1};
    log_.push_back({.id = {.term = raft::Term{1}, .index = index},
                    .kind = raft::EntryKind::kCommand,
                    .time = ClusterTime{now_},
                    .proposal = {},
                    .payload = std::move(command)});
    return index;
  }
  void Commit() { commit_ = log_.size(); }

  // Returns the responses: the certain time of each lease that exists, and otherwise the result's name.
  std::string Turn(const std::vector<std::int64_t>& ids = {}, bool renew = true) {
    std::vector<Lessor::Call> calls;
    for (const std::int64_t id : ids) {
      v1::LeaseCall call;
      call.set_id(id);
      call.set_renew(renew);
      call.set_at_once(at_once_);
      calls.push_back({.body = call.SerializeAsString(), .from = raft::NodeId{1}});
    }
    const auto append = [this](Payload command) { return std::optional(Append(std::move(command))); };
    std::string text;
    for (const Lessor::Call& call : lessor_.Serve({.now = raft::MonotonicTime{now_},
                                                   .time = ClusterTime{now_},
                                                   .commit = raft::Index{commit_},
                                                   .applied = raft::Index{applied_},
                                                   .unapplied = std::span(log_).subspan(applied_),
                                                   .calls = std::move(calls),
                                                   .append = append})) {
      v1::LeaseCallResponse response;
      EXPECT_TRUE(response.ParseFromString(call.body));
      text += text.empty() ? "" : " ";
      text += response.result() == v1::LeaseCallResponse::EXISTS
                  ? std::to_string(response.certain_ms())
                  : v1::LeaseCallResponse::Result_Name(response.result());
    }
    return text;
  }

  std::shared_ptr<LeaseTable> table_ = std::make_shared<LeaseTable>();
  bool suspended_ = false;
  bool at_once_ = false;
  Lessor lessor_{[this] {
    return LeaseState{.leases = table_, .sessions = nullptr, .time = {}, .expiry_suspended = suspended_};
  }};
  std::vector<raft::Entry> log_;
  std::uint64_t commit_ = 0;
  std::uint64_t applied_ = 0;
  std::uint64_t now_ = 3000;
};

TEST_F(LessorTest, ARenewalHasTheWholeTtlOnceItIsCommittedAndBeforeItIsApplied) {
  Grant(1, 10'000);
  EXPECT_EQ(Turn({1}), "");
  ASSERT_EQ(log_.size(), 1U);
  now_ += 5;
  Commit();
  EXPECT_EQ(Turn(), "10000");
  EXPECT_TRUE(lessor_.idle());
}

TEST_F(LessorTest, WhileTheLogWaitsItPromisesWhatANewLeaderWouldHonour) {
  Grant(1, 10'000);
  EXPECT_EQ(Turn({1}), "");
  now_ += 499;
  EXPECT_EQ(Turn(), "");
  now_ += 1;
  EXPECT_EQ(Turn(), "7000");
  for (int i = 0; i < 10; ++i) {
    now_ += 2000;
    EXPECT_EQ(Turn({1}), "7000") << "it neither waits again nor shrinks";
  }
  Commit();
  EXPECT_EQ(Turn({1}), "10000");
}

TEST_F(LessorTest, AnOverdueLeaseHasNothingCertainUntilItsRenewalIsApplied) {
  Grant(1, 2900);
  EXPECT_EQ(Turn({1}), "");
  Commit();
  EXPECT_EQ(Turn(), "") << "its expiry may precede the renewal";
  table_->SetDeadline(LeaseId{1}, ClusterTime{13'000});
  applied_ = commit_;
  EXPECT_EQ(Turn(), "10000");
}

TEST_F(LessorTest, WaitsForACommittedRevocationAlsoInAnEnvelope) {
  Grant(1, 13'000);
  etcdserverpb::LeaseRevokeRequest revoke;
  revoke.set_id(1);
  const Payload in_session = EncodeInSession({.session = SessionId{4}, .sequence = 1},
                                             CommandKind::kLeaseRevoke, revoke.SerializeAsString());
  Append(EncodeAsUser({.user = "alice"}, in_session.bytes()));
  Commit();
  EXPECT_EQ(Turn({1}), "");
  table_->Remove(LeaseId{1});
  applied_ = commit_;
  EXPECT_EQ(Turn(), "MISSING");
}

TEST_F(LessorTest, ALeaseWhoseGrantIsCommittedIsNotMissing) {
  EXPECT_EQ(Turn({1}), "MISSING");
  EXPECT_TRUE(log_.empty());
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_id(1);
  Append(EncodeCommand(CommandKind::kLeaseGrant, grant.SerializeAsString()));
  Commit();
  EXPECT_EQ(Turn({1}), "");
  now_ += 500;
  EXPECT_EQ(Turn(), "UNDECIDED");
}

TEST_F(LessorTest, ReportsTheTimeLeftWithoutAnEntry) {
  Grant(1, 10'000);
  EXPECT_EQ(Turn({1}, /*renew=*/false), "7000");
  EXPECT_TRUE(log_.empty());
}

TEST_F(LessorTest, LeavesRenewalsToTheLogWhileExpiryIsSuspended) {
  Grant(1, 10'000);
  suspended_ = true;
  EXPECT_EQ(Turn({1}), "USE_LOG");
}

TEST_F(LessorTest, ASequentialClientNeverWaitsForCompany) {
  for (std::int64_t id = 1; id <= 100; ++id) {
    Grant(id, 10'000);
    Turn({id});
    ++now_;
    Commit();
    ASSERT_EQ(Turn(), "10000") << id;
  }
}

TEST_F(LessorTest, AfterASharedEntryOnlyARenewalOfASequentialClientSkipsThePause) {
  for (std::int64_t id = 1; id <= 4; ++id) Grant(id, 10'000);
  Turn({1, 2});
  Commit();
  Turn({3});
  EXPECT_EQ(log_.size(), 1U);
  at_once_ = true;
  Turn({4});
  EXPECT_EQ(log_.size(), 2U);
}

TEST_F(LessorTest, AfterASlowCommitNoRenewalWaitsUntilOneIsQuick) {
  for (std::int64_t id = 1; id <= 3; ++id) Grant(id, 10'000);
  Turn({1});
  now_ += 1000;
  Commit();
  Turn();
  EXPECT_EQ(Turn({2}), "6000");
  Commit();
  EXPECT_EQ(Turn({3}), "");
}

// 2,000 instances renew a TTL of 10 s after a third of it. Their first second may cost more.
TEST_F(LessorTest, SteadyRenewalsShareFewEntries) {
  Rng rng(1);
  std::int64_t id = 0;
  std::size_t first_second = 0;
  for (int ms = 0; ms < 11'000; ++ms, ++now_) {
    if (ms == 1000) first_second = log_.size();
    Commit();
    std::vector<std::int64_t> ids;
    for (int i = 0; i < 10; ++i) {
      if (rng.Chance(6, 100)) Grant(ids.emplace_back(++id), now_ + 6600);
    }
    Turn(ids);
  }
  EXPECT_GT(id, 6000);
  EXPECT_LE(log_.size() - first_second, 210U);
}

}  // namespace
}  // namespace cairn::kv::test
