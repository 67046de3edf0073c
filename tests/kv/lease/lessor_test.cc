#include "kv/lease/lessor.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "cairn/command.pb.h"
#include "etcd/rpc.pb.h"
#include "kv/model/command.h"
#include "raft/base/join_text.h"

namespace cairn::kv::test {
namespace {

// The test is the log and the applier. Cluster time equals the leader's clock, in milliseconds. The leader is
// elected at 0, and the tests begin at 3000.
class LessorTest : public testing::Test {
 protected:
  LessorTest() {
    Turn();
    time_ = ClusterTime{now_ = 3000};
  }

  void Grant(std::int64_t id, std::uint64_t deadline, std::int64_t ttl = 10) {
    table_->Add(LeaseId{id}, {.ttl_seconds = ttl, .deadline = ClusterTime{deadline}});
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
  void Apply() {
    for (Commit(); applied_ < commit_; ++applied_) {
      time_ = log_[applied_].time;
      const Command command = *DecodeCommand(log_[applied_].payload.bytes());
      v1::ExpireLeases body;  // RenewLeases has the same first field.
      ASSERT_TRUE(body.ParseFromString(std::string(command.body)));
      for (const std::int64_t number : body.ids()) {
        const LeaseId id{number};
        if (!table_->Find(id)) continue;
        const auto ttl_ms = static_cast<std::uint64_t>(table_->Find(id)->ttl_seconds) * 1000;
        if (command.kind == CommandKind::kLeaseRenew)
          table_->SetDeadline(id, ClusterTime{time_.value() + ttl_ms});
        if (command.kind == CommandKind::kLeaseExpire) table_->Remove(id);
      }
      for (const std::int64_t id : body.sessions()) sessions_->Remove(SessionId{id});
    }
    callbacks_.clear();
  }
  void Elect() {
    lessor_.Reset();
    log_.resize(commit_);
    Turn();
  }
  // Runs a quick cluster until the lease is gone, and returns the time.
  std::uint64_t RunUntilExpired(std::int64_t id) {
    for (; now_ < 10'000'000; now_ += 10) {
      Turn();
      Apply();
      if (!table_->Find(LeaseId{id})) break;
    }
    return now_;
  }

  // Returns the responses: the certain time of each lease that exists, and otherwise the result's name.
  std::string Turn(const std::vector<std::int64_t>& ids = {}, bool renew = true) {
    std::vector<Lessor::Call> calls;
    for (const std::int64_t id : ids) {
      v1::LeaseCall call;
      call.set_id(id);
      call.set_renew(renew);
      calls.push_back({.body = call.SerializeAsString(), .from = raft::NodeId{1}, .arrived = arrived_});
    }
    const auto append = [this](Payload command, raft::ProposeDone done) {
      callbacks_.push_back(std::move(done));
      return std::optional(Append(std::move(command)));
    };
    const Lessor::Outcome outcome = lessor_.Serve({.now = raft::MonotonicTime{now_},
                                                   .time = ClusterTime{now_},
                                                   .commit = raft::Index{commit_},
                                                   .applied = raft::Index{applied_},
                                                   .unapplied = std::span(log_).subspan(applied_),
                                                   .calls = std::move(calls),
                                                   .log_is_full = log_is_full_,
                                                   .heard_quorum = has_quorum_,
                                                   .is_leaving = is_leaving_,
                                                   .append = append});
    time_passes_ = outcome.time_passes;
    std::vector<std::string> results;
    for (const Lessor::Call& call : outcome.responses) {
      v1::LeaseCallResponse response;
      EXPECT_TRUE(response.ParseFromString(call.body));
      results.push_back(response.result() == v1::LeaseCallResponse::EXISTS
                            ? std::to_string(response.certain_ms())
                            : v1::LeaseCallResponse::Result_Name(response.result()));
    }
    return JoinText(results, " ");
  }

  // The leases and sessions in the entries that a turn appends.
  std::string Appends() {
    const std::size_t before = log_.size();
    Turn();
    std::string text;
    for (const raft::Entry& entry : std::span(log_).subspan(before)) {
      v1::ExpireLeases body;
      EXPECT_TRUE(body.ParseFromString(std::string(DecodeCommand(entry.payload.bytes())->body)));
      text += fmt::format("[{}|{}]", JoinText(body.ids(), " "), JoinText(body.sessions(), " "));
    }
    return text;
  }

  std::shared_ptr<LeaseTable> table_ = std::make_shared<LeaseTable>();
  std::shared_ptr<SessionTable> sessions_ = std::make_shared<SessionTable>();
  ClusterTime time_;
  bool suspended_ = false;
  bool is_intact_ = true;
  bool log_is_full_ = false;
  bool has_quorum_ = true;
  bool is_leaving_ = false;
  bool time_passes_ = false;
  std::optional<raft::MonotonicTime> arrived_;
  std::int64_t too_large_ = 0;  // The keys of the leases up to this one do not fit.
  const std::shared_ptr<void> claim_ = std::make_shared<int>();
  Lessor lessor_{
      {.state =
           [this] {
             return LeaseState{
                 .leases = table_, .sessions = sessions_, .time = time_, .expiry_suspended = suspended_};
           },
       .is_intact = [this] { return is_intact_; },
       .leases_per_entry = 2,
       .claim_space =
           [this](LeaseId id) { return id.value() <= too_large_ ? std::nullopt : std::optional(claim_); }}};
  std::vector<raft::Entry> log_;
  std::vector<raft::ProposeDone> callbacks_;
  std::uint64_t commit_ = 0;
  std::uint64_t applied_ = 0;
  std::uint64_t now_ = 0;
};

// ---- Renewals ----

TEST_F(LessorTest, ARenewalHasTheWholeTtlAtOnceHoweverLongTheLogWaits) {
  Grant(1, 10'000);
  for (int i = 0; i < 10; ++i, now_ += 3300) EXPECT_EQ(Turn({1}), "10000") << now_;
  EXPECT_EQ(log_.size(), 10U);
}

TEST_F(LessorTest, PromisesNoMoreThanTheSlackBeyondTheLog) {
  Grant(1, 10'000);
  log_is_full_ = true;
  now_ = 14'000;
  EXPECT_EQ(Turn({1}), "");
  now_ += 500;
  EXPECT_EQ(Turn(), "6000");
}

TEST_F(LessorTest, ARenewalBeyondTheSlackWaitsForItsCommitButNotForTheApplier) {
  Grant(1, 3'600'000, 3600);
  time_ = ClusterTime{now_ = 1'200'000};
  EXPECT_EQ(Turn({1}), "");
  now_ += 5;
  Commit();
  EXPECT_EQ(Turn(), "3600000");
}

TEST_F(LessorTest, AnUncommittedRenewalBeyondTheSlackIsNotPromised) {
  Grant(1, 3'600'000, 3600);
  time_ = ClusterTime{now_ = 1'200'000};
  EXPECT_EQ(Turn({1}), "");
  EXPECT_EQ(Turn({1}), "");
  now_ += 500;
  EXPECT_EQ(Turn(), "2430000 2430000");
  Elect();
  EXPECT_EQ(RunUntilExpired(1), 3'630'700U);
}

TEST_F(LessorTest, AfterASlowCommitARenewalBeyondTheSlackGetsWhatIsCertain) {
  for (std::int64_t id = 1; id <= 3; ++id) Grant(id, 3'600'000, 3600);
  time_ = ClusterTime{now_ = 1'200'000};
  Turn({1});
  now_ += 1000;
  Commit();
  Turn();
  EXPECT_EQ(Turn({2}), "2429000");
  Commit();
  EXPECT_EQ(Turn({3}), "");
}

TEST_F(LessorTest, LateRenewalsWaitForASlowCommitUntilTheirHolderFallsBehind) {
  for (std::int64_t id = 1; id <= 26; ++id) Grant(id, 3'600'000, 3600);
  time_ = ClusterTime{now_ = 2'000'000};
  for (std::int64_t id = 1; id <= 25; ++id) {
    ASSERT_EQ(Turn({id}), "");
    now_ += 200;
    Commit();
    ASSERT_EQ(Turn(), "3600000");
  }
  EXPECT_EQ(Turn({26}), "1625000");
}

TEST_F(LessorTest, ALeaderThatLeavesLogsItsRenewalsAtOnce) {
  for (std::int64_t id = 1; id <= 2; ++id) Grant(id, 10'000);
  Turn({1});
  Turn({2});
  EXPECT_EQ(Appends(), "");
  is_leaving_ = true;
  EXPECT_EQ(Appends(), "[2|]");
}

TEST_F(LessorTest, TheWaitForTheFirstCommitDoesNotShortenAPromise) {
  Grant(1, 10'000);
  arrived_ = raft::MonotonicTime{1000};
  EXPECT_EQ(Turn({1}), "12000");
}

TEST_F(LessorTest, NothingIsPromisedOnceTheExpiryIsAppended) {
  Grant(1, 10'000);
  now_ = 10'700;
  EXPECT_EQ(Appends(), "[1|]");
  EXPECT_EQ(Turn({1}), "");
  Apply();
  EXPECT_EQ(Turn(), "MISSING");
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

TEST_F(LessorTest, TheTimeLeftIncludesAnUnloggedRenewalAndTheSlackAfterAnElection) {
  Grant(1, 10'000);
  Grant(2, 10'000);
  EXPECT_EQ(Turn({1}, /*renew=*/false), "7000");
  EXPECT_TRUE(log_.empty());
  Turn({2});
  Turn({1});
  now_ += 100;
  EXPECT_EQ(Turn({1}, /*renew=*/false), "9900");
  Elect();
  EXPECT_EQ(Turn({1}, /*renew=*/false), "10000");
}

TEST_F(LessorTest, LeavesRenewalsToTheLogWhileExpiryIsSuspended) {
  Grant(1, 10'000);
  suspended_ = true;
  EXPECT_EQ(Turn({1}), "USE_LOG");
}

TEST_F(LessorTest, SteadyRenewalsTakeUnderFourEntriesASecondAndNoneForTheTime) {
  for (std::int64_t id = 0; id < 3000; ++id) Grant(id + 1, 10'000);
  for (std::int64_t ms = 0; ms < 10'000; ++ms, ++now_) {
    ASSERT_EQ(Turn({ms % 3000 + 1}), "10000");
    Apply();
  }
  EXPECT_EQ(log_.size(), 37U);
}

// ---- Expiry ----

TEST_F(LessorTest, ALeaseExpiresAGracePeriodAfterItsDeadline) {
  Grant(1, 10'000);
  EXPECT_EQ(RunUntilExpired(1), 10'700U);
}

TEST_F(LessorTest, AnUnloggedOrUnappliedRenewalKeepsAnOverdueLease) {
  Grant(1, 10'000);
  Grant(2, 20'000);
  time_ = ClusterTime{now_ = 10'000};
  Turn({2});
  Apply();
  EXPECT_EQ(Turn({1}), "10000");
  now_ = 10'900;
  EXPECT_EQ(Appends(), "[1|]") << "only the renewal";
  now_ = 11'100;
  EXPECT_EQ(Appends(), "");
  EXPECT_EQ(RunUntilExpired(1), 21'600U);
}

TEST_F(LessorTest, ANewLeaderHonoursARenewalThatItLacks) {
  Grant(1, 10'000);
  now_ = 8000;
  EXPECT_EQ(Turn({1}), "10000");
  Elect();
  EXPECT_EQ(RunUntilExpired(1), 18'700U);
}

TEST_F(LessorTest, ElectionsDelayALeaseByItsSlackAtMost) {
  Grant(1, 10'000);
  Grant(2, 3'600'000, 3600);
  for (; now_ < 20'000; now_ += 1000) Elect();
  EXPECT_EQ(RunUntilExpired(1), 20'700U);
  now_ = 3'500'000;
  Elect();
  EXPECT_EQ(RunUntilExpired(2), 3'630'700U);
}

TEST_F(LessorTest, ExpiresNothingWhileSuspendedOrCorrupt) {
  Grant(1, 10'000);
  time_ = ClusterTime{now_ = 11'000};
  suspended_ = true;
  EXPECT_EQ(Appends(), "");
  suspended_ = is_intact_ = false;
  EXPECT_EQ(Appends(), "");
  is_intact_ = true;
  EXPECT_EQ(Appends(), "[1|]");
}

TEST_F(LessorTest, OneExpiryEntryIsInFlight) {
  for (std::int64_t id = 1; id <= 3; ++id) Grant(id, 10'000);
  sessions_->Add(SessionId{5}, {.ttl_seconds = 1, .deadline = ClusterTime{10'000}});
  now_ = 11'000;
  EXPECT_EQ(Appends(), "[1 2|5]");
  EXPECT_EQ(Appends(), "");
  Apply();
  EXPECT_EQ(Appends(), "[3|]");
}

TEST_F(LessorTest, LeasesWhoseKeysDoNotFitWaitAndHoldUpNoOther) {
  for (std::int64_t id = 1; id <= 3; ++id) Grant(id, 10'000);
  too_large_ = 2;
  now_ = 11'000;
  EXPECT_EQ(Appends(), "[3|]");
  EXPECT_EQ(claim_.use_count(), 2);
  Apply();
  EXPECT_EQ(claim_.use_count(), 1);
  too_large_ = 0;
  now_ += 100;
  EXPECT_EQ(Appends(), "[1 2|]");
}

// ---- The clock ----

TEST_F(LessorTest, AnIdleLeaderRecordsTheTimeOnlyWhileLeasesExist) {
  now_ += 10'000;
  EXPECT_EQ(Appends(), "");
  Grant(1, 3'600'000, 3600);
  EXPECT_EQ(Appends(), "[|]");
  Apply();
  now_ += 4999;
  EXPECT_EQ(Appends(), "");
  Grant(2, now_ + 2000, 2);
  EXPECT_EQ(Appends(), "[|]");
  Apply();
  now_ += 299;
  EXPECT_EQ(Appends(), "");
  ++now_;
  EXPECT_EQ(Appends(), "[|]");
}

TEST_F(LessorTest, TimePassesWhileASlowLogWaitsButNotForEver) {
  Turn();
  Append(EncodeCommand(CommandKind::kLeaseExpire, ""));
  now_ += LeaseClock::kMaxStallMs;
  Turn();
  EXPECT_TRUE(time_passes_);
  ++now_;
  Turn();
  EXPECT_FALSE(time_passes_);
}

TEST_F(LessorTest, TimeStopsWhileNoClientCouldRenew) {
  log_is_full_ = true;
  Turn();
  EXPECT_FALSE(time_passes_);
  log_is_full_ = has_quorum_ = false;
  Append(EncodeCommand(CommandKind::kLeaseExpire, ""));
  Turn();
  EXPECT_FALSE(time_passes_);
}

}  // namespace
}  // namespace cairn::kv::test
