#include "kv/etcd/swap/replay.h"

#include <gtest/gtest.h>

#include "kv/etcd/swap/compared_data.h"
#include "tests/kv/etcd/swap/etcd_messages.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::kv::etcd::swap {
namespace {

class Replays : public testing::Test {
 protected:
  using Kind = EtcdRequest::Kind;

  // Returns whether the revision rose.
  bool Apply(Kind kind, const std::string& body, std::string_view user = "", int auth_revision = 0) {
    const kv::Revision before = database_->reader().current_revision();
    EXPECT_EQ(replay_.Apply(Nested(static_cast<std::uint32_t>(kind), body) +
                            Nested(100, Nested(2, user) + Field(3, auth_revision))),
              absl::OkStatus());
    return database_->reader().current_revision() > before;
  }

  // Ends at auth revision 4.
  void EnableAuth() {
    Apply(Kind::kUserAdd, Nested(1, "root") + Nested(2, std::string(100, 'p')));
    Apply(Kind::kUserAdd, Nested(1, "guest"));
    Apply(Kind::kUserGrantRole, Nested(1, "root") + Nested(2, "root"));
    Apply(Kind::kAuthEnable, "");
  }

  absl::StatusOr<bool> Permits(const std::string& txn, std::string_view release,
                               std::string_view storage_version = "") {
    return EtcdPermits({.kind = Kind::kTxn, .body = txn, .user = "guest"},
                       {.checks = ChecksOfRelease(release, storage_version).value()}, *database_);
  }

  const std::string put_ = Nested(1, "k");
  const std::string flat_ = Nested(2, Nested(2, put_));
  const std::string nested_ = Nested(2, Nested(4, flat_));
  kv::test::TempDirectory directory_;
  std::unique_ptr<kv::KvDatabase> database_ =
      kv::KvDatabase::Open(directory_.path(), {.store = {}, .allow_overlapping_writes = true}, {}).value();
  Replay replay_{*database_,
                 {.rules = {.auth_revision = 1, .checks = {.most = TxnChecks::kTopLevel}}, .bcrypt_cost = 4}};
};

TEST_F(Replays, AnOldAuthRevisionRejectsKeyOperationsOnly) {
  EnableAuth();
  EXPECT_FALSE(Apply(Kind::kPut, put_, "root", 3));
  EXPECT_TRUE(Apply(Kind::kPut, put_, "root", 4));
  Apply(Kind::kRoleAdd, Nested(1, "r"), "root", 3);
  EXPECT_FALSE(Apply(Kind::kPut, put_, "root", 4));
}

TEST_F(Replays, GrantsAndCompactionsNeedNoUser) {
  EnableAuth();
  Apply(Kind::kLeaseGrant, Field(2, 7));
  EXPECT_TRUE(Apply(Kind::kPut, put_ + Field(3, 7), "root", 4));
  EXPECT_FALSE(Apply(Kind::kLeaseRevoke, Field(1, 7)));
  Apply(Kind::kCompact, Field(1, 2));
  EXPECT_EQ(database_->reader().compacted_revision(), kv::Revision{2});
}

TEST_F(Replays, NestedTransactionsAreCheckedByVersion) {
  EnableAuth();
  EXPECT_FALSE(Permits(flat_, "").value());
  EXPECT_TRUE(absl::IsFailedPrecondition(Permits(nested_, "", "3.6.0").status()));
  EXPECT_FALSE(Permits(nested_, "", "3.7.0").value());
  for (const char* release : {"3.4.41", "3.5.27", "v3.6.8"}) EXPECT_TRUE(Permits(nested_, release).value());
  for (const char* release : {"3.4.42", "3.5.28", "3.6.9"}) EXPECT_FALSE(Permits(nested_, release).value());
}

TEST_F(Replays, PutOptionsAreCheckedByVersion) {
  Apply(Kind::kRoleAdd, Nested(1, "writer"));
  Apply(Kind::kRoleGrantPermission, Nested(1, "writer") + Nested(2, Field(1, 1) + Nested(2, "k")));
  EnableAuth();
  Apply(Kind::kUserGrantRole, Nested(1, "guest") + Nested(2, "writer"), "root");
  const std::string with_previous = Nested(2, Nested(4, Nested(2, Nested(2, put_ + Field(4, 1)))));
  EXPECT_TRUE(Permits(nested_, "").value());
  EXPECT_TRUE(Permits(with_previous, "3.5.29").value());
  EXPECT_FALSE(Permits(with_previous, "3.5.30").value());
}

TEST_F(Replays, NestedPutsPassNoSpaceByVersion) {
  ASSERT_EQ(replay_.RaiseAlarm(Field(1, 5) + Field(2, 1)), absl::OkStatus());
  EXPECT_TRUE(Apply(Kind::kTxn, nested_));
  EXPECT_FALSE(Apply(Kind::kTxn, flat_));
  EXPECT_TRUE(Permits(nested_, "3.7.0").value());
  EXPECT_FALSE(Permits(nested_, "3.7.1").value());
}

TEST(EtcdReleases, NeedAKnownSeriesAndAPatchNumber) {
  for (const char* release : {"v", "3.5", "3.5.", "3.5.x", "3.5.-1", "3.3.1", "3.5.99999999999"})
    EXPECT_TRUE(absl::IsInvalidArgument(ChecksOfRelease(release, "").status())) << release;
}

TEST_F(Replays, AnAlarmRejectsPutsUntilItIsDisarmed) {
  ASSERT_EQ(replay_.RaiseAlarm(Field(1, 5) + Field(2, 1)), absl::OkStatus());
  EXPECT_FALSE(Apply(Kind::kPut, put_));
  Apply(Kind::kAlarm, Field(1, 2) + Field(2, 5) + Field(3, 1));
  EXPECT_TRUE(Apply(Kind::kPut, put_));
}

TEST_F(Replays, TheMinimumTtlFollowsTheElectionTimeout) {
  Replay slow(*database_, {.rules = {}, .election_timeout = std::chrono::seconds(5)});
  ASSERT_EQ(slow.Apply(Nested(8, Field(1, 3) + Field(2, 7))), absl::OkStatus());
  EXPECT_EQ(database_->leases().leases->Find(kv::LeaseId{7}).value_or(kv::Lease()).ttl_seconds, 8);
}

TEST_F(Replays, TransactionsThatOnlyEtcdAcceptsAreApplied) {
  EXPECT_TRUE(
      Apply(Kind::kTxn, Nested(2, Nested(3, Nested(1, "a") + Nested(2, std::string(1, '\0')))) + flat_));
  const std::string unknown_sort_order = Nested(2, Nested(1, Nested(1, "k") + Field(5, 9)));
  EXPECT_TRUE(Apply(Kind::kTxn, unknown_sort_order + flat_));
}

TEST_F(Replays, ALimitOfCairnIsAnError) {
  EXPECT_TRUE(absl::IsFailedPrecondition(replay_.Apply(Nested(1200, Nested(1, std::string(2000, 'r'))))));
  absl::Status status;
  for (int member = 1; member <= 1025; ++member) status = replay_.RaiseAlarm(Field(1, member) + Field(2, 1));
  EXPECT_TRUE(absl::IsFailedPrecondition(status));
}

TEST_F(Replays, ATransactionThatOnlySomeMembersAppliedIsAnError) {
  const std::string future = Nested(2, Nested(1, Nested(1, "k") + Field(4, 99)));
  EXPECT_FALSE(Apply(Kind::kTxn, future + flat_));
  Replay with_peers(*database_, {.rules = {}, .peers_skip_ranges = true});
  EXPECT_EQ(with_peers.Apply(Nested(6, future)), absl::OkStatus());
  EXPECT_TRUE(absl::IsFailedPrecondition(with_peers.Apply(Nested(6, future + flat_))));
}

TEST_F(Replays, ARequestThatAnAlarmMayHaveLetThroughIsAnError) {
  EnableAuth();
  Replay old(*database_, {.rules = {}, .alarms_replace_checks = true});
  const auto succeeds = [&](std::uint32_t kind, const std::string& body) {
    return old.Apply(Nested(kind, body)).ok();
  };
  EXPECT_TRUE(succeeds(5, put_));
  EXPECT_TRUE(succeeds(10, Field(1, 1) + Field(3, 1)));  // NOSPACE.
  EXPECT_TRUE(succeeds(4, put_) && succeeds(6, flat_) && succeeds(8, Field(2, 7)));
  EXPECT_FALSE(succeeds(5, put_));
  EXPECT_TRUE(succeeds(10, Field(1, 1) + Field(3, 2)) && succeeds(10, Field(1, 2) + Field(3, 2)));
  EXPECT_FALSE(succeeds(8, Field(2, 7)));
}

TEST_F(Replays, DifferencesAreNamedAcrossPages) {
  const kv::test::TempDirectory directory;
  const auto other = kv::KvDatabase::Open(directory.path(), {}, {}).value();
  Replay replay(*other, {.rules = {}});
  for (const std::string_view key : {"a", "b", "c", "d"}) {
    Apply(Kind::kPut, Nested(1, key) + Nested(2, std::string(700'000, 'v')));
    ASSERT_TRUE(
        replay.Apply(Nested(4, Nested(1, key) + Nested(2, std::string(700'000, key == "d" ? 'w' : 'v'))))
            .ok());
  }
  Apply(Kind::kRoleAdd, Nested(1, "r\n"));
  EXPECT_NE(SummarizeData(*database_, 0).digest(), SummarizeData(*other, 0).digest());
  ASSERT_TRUE(replay.Apply(Nested(8, Field(2, 7))).ok());
  EXPECT_EQ(FirstDifferences([&](const std::string& after) { return ListItems(*database_, after); },
                             [&](const std::string& after) { return ListItems(*other, after); })
                .value(),
            (std::vector<std::string>{"key d", "lease 0000000000000007", "role r\\n"}));
}

TEST_F(Replays, AnUnknownRequestIsAnError) {
  EXPECT_TRUE(absl::IsFailedPrecondition(replay_.Apply(Nested(12, ""))));
}

}  // namespace

}  // namespace cairn::kv::etcd::swap
