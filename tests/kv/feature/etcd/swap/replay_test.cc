#include "kv/feature/etcd/swap/replay.h"

#include <gtest/gtest.h>

#include "kv/feature/etcd/swap/compared_data.h"
#include "tests/kv/feature/etcd/swap/etcd_messages.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::kv::etcd::swap {
namespace {

class Replays : public testing::Test {
 protected:
  // Returns whether the revision rose.
  bool Apply(walpb::RequestField kind, const std::string& body, std::string_view user = "",
             int auth_revision = 0) {
    const kv::Revision before = database_->reader().current_revision();
    EXPECT_EQ(replay_.Apply(Nested(static_cast<std::uint32_t>(kind), body) +
                            Nested(100, Nested(2, user) + Field(3, auth_revision))),
              absl::OkStatus());
    return database_->reader().current_revision() > before;
  }

  // Ends at auth revision 4.
  void EnableAuth() {
    Apply(walpb::USER_ADD, Nested(1, "root") + Nested(2, std::string(100, 'p')));
    Apply(walpb::USER_ADD, Nested(1, "guest"));
    Apply(walpb::USER_GRANT_ROLE, Nested(1, "root") + Nested(2, "root"));
    Apply(walpb::AUTH_ENABLE, "");
  }

  absl::StatusOr<bool> Permits(const std::string& txn, std::string_view release,
                               std::string_view storage_version = "") {
    return EtcdPermits({.kind = walpb::TXN, .body = txn, .user = "guest"},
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
  EXPECT_FALSE(Apply(walpb::PUT, put_, "root", 3));
  EXPECT_TRUE(Apply(walpb::PUT, put_, "root", 4));
  Apply(walpb::ROLE_ADD, Nested(1, "r"), "root", 3);
  EXPECT_FALSE(Apply(walpb::PUT, put_, "root", 4));
}

TEST_F(Replays, GrantsAndCompactionsNeedNoUser) {
  EnableAuth();
  Apply(walpb::LEASE_GRANT, Field(2, 7));
  EXPECT_TRUE(Apply(walpb::PUT, put_ + Field(3, 7), "root", 4));
  EXPECT_FALSE(Apply(walpb::LEASE_REVOKE, Field(1, 7)));
  Apply(walpb::COMPACT, Field(1, 2));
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
  Apply(walpb::ROLE_ADD, Nested(1, "writer"));
  Apply(walpb::ROLE_GRANT_PERMISSION, Nested(1, "writer") + Nested(2, Field(1, 1) + Nested(2, "k")));
  EnableAuth();
  Apply(walpb::USER_GRANT_ROLE, Nested(1, "guest") + Nested(2, "writer"), "root");
  const std::string with_previous = Nested(2, Nested(4, Nested(2, Nested(2, put_ + Field(4, 1)))));
  EXPECT_TRUE(Permits(nested_, "").value());
  EXPECT_TRUE(Permits(with_previous, "3.5.29").value());
  EXPECT_FALSE(Permits(with_previous, "3.5.30").value());
}

TEST_F(Replays, NestedPutsPassNoSpaceByVersion) {
  ASSERT_EQ(replay_.RaiseAlarm(Field(1, 5) + Field(2, 1)), absl::OkStatus());
  EXPECT_TRUE(Apply(walpb::TXN, nested_));
  EXPECT_FALSE(Apply(walpb::TXN, flat_));
  EXPECT_TRUE(Permits(nested_, "3.7.0").value());
  EXPECT_FALSE(Permits(nested_, "3.7.1").value());
}

TEST(EtcdReleases, NeedAKnownSeriesAndAPatchNumber) {
  for (const char* release : {"v", "3.5", "3.5.", "3.5.x", "3.5.-1", "3.3.1", "3.5.99999999999"})
    EXPECT_TRUE(absl::IsInvalidArgument(ChecksOfRelease(release, "").status())) << release;
}

TEST_F(Replays, AnAlarmRejectsPutsUntilItIsDisarmed) {
  ASSERT_EQ(replay_.RaiseAlarm(Field(1, 5) + Field(2, 1)), absl::OkStatus());
  EXPECT_FALSE(Apply(walpb::PUT, put_));
  Apply(walpb::ALARM, Field(1, 2) + Field(2, 5) + Field(3, 1));
  EXPECT_TRUE(Apply(walpb::PUT, put_));
}

TEST_F(Replays, TheMinimumTtlFollowsTheElectionTimeout) {
  Replay slow(*database_, {.rules = {}, .election_timeout = std::chrono::seconds(5)});
  ASSERT_EQ(slow.Apply(Nested(8, Field(1, 3) + Field(2, 7))), absl::OkStatus());
  EXPECT_EQ(database_->leases().leases->Find(kv::LeaseId{7}).value_or(kv::GrantedLease()).ttl_seconds, 8);
}

TEST_F(Replays, TransactionsThatOnlyEtcdAcceptsAreApplied) {
  EXPECT_TRUE(
      Apply(walpb::TXN, Nested(2, Nested(3, Nested(1, "a") + Nested(2, std::string(1, '\0')))) + flat_));
  const std::string unknown_sort_order = Nested(2, Nested(1, Nested(1, "k") + Field(5, 9)));
  EXPECT_TRUE(Apply(walpb::TXN, unknown_sort_order + flat_));
}

TEST_F(Replays, ALimitOfCairnIsAnError) {
  EXPECT_TRUE(absl::IsFailedPrecondition(replay_.Apply(Nested(1200, Nested(1, std::string(2000, 'r'))))));
  absl::Status status;
  for (int member = 1; member <= 1025; ++member) status = replay_.RaiseAlarm(Field(1, member) + Field(2, 1));
  EXPECT_TRUE(absl::IsFailedPrecondition(status));
}

TEST_F(Replays, ATransactionThatOnlySomeMembersAppliedIsAnError) {
  const std::string future = Nested(2, Nested(1, Nested(1, "k") + Field(4, 99)));
  EXPECT_FALSE(Apply(walpb::TXN, future + flat_));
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
    Apply(walpb::PUT, Nested(1, key) + Nested(2, std::string(700'000, 'v')));
    ASSERT_TRUE(
        replay.Apply(Nested(4, Nested(1, key) + Nested(2, std::string(700'000, key == "d" ? 'w' : 'v'))))
            .ok());
  }
  Apply(walpb::ROLE_ADD, Nested(1, "r\n"));
  EXPECT_NE(SummarizeData(*database_, 0).digest(), SummarizeData(*other, 0).digest());
  ASSERT_TRUE(replay.Apply(Nested(8, Field(2, 7))).ok());
  EXPECT_EQ(FirstDifferences([&](const std::string& after) { return ListItems(*database_, after); },
                             [&](const std::string& after) { return ListItems(*other, after); })
                .value(),
            (std::vector<std::string>{"key d", "lease 0000000000000007", "role r\\n"}));
}

TEST_F(Replays, NamesNeedNotBeUtf8) {
  Apply(walpb::USER_ADD, Nested(1, "\xff") + Nested(2, "\xfe"), "\xfd");
  ASSERT_EQ(database_->auth()->users.all().size(), 1U);
  EXPECT_EQ((*database_->auth()->users.all().begin())->name, "\xff");
}

TEST_F(Replays, TheValueOfABareV2RequestIsNoPut) {
  EXPECT_EQ(replay_.Apply(Field(1, 9) + Nested(2, "PUT") + Nested(3, "/1/k") + Nested(4, put_)),
            absl::OkStatus());
  EXPECT_EQ(database_->reader().current_revision(), kv::kFirstRevision);
}

TEST_F(Replays, ATruncatedRequestIsAnError) {
  EXPECT_TRUE(absl::IsDataLoss(replay_.Apply(Nested(5, put_ + "\x12\x05z"))));
}

TEST_F(Replays, AnUnknownRequestIsAnError) {
  EXPECT_TRUE(absl::IsFailedPrecondition(replay_.Apply(Nested(12, ""))));
}

}  // namespace

}  // namespace cairn::kv::etcd::swap
