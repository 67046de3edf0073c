#include "kv/convert/replay.h"

#include <gtest/gtest.h>

#include "tests/kv/convert/etcd_messages.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::node::convert {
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

  const std::string put_ = Nested(1, "k");
  kv::test::TempDirectory directory_;
  std::unique_ptr<kv::KvDatabase> database_ = kv::KvDatabase::Open(directory_.path(), {}, {}).value();
  Replay replay_{*database_, {.auth_revision = 1}, 4};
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
  const std::string flat = Nested(2, Nested(2, put_));
  const std::string nested = Nested(2, Nested(4, flat));
  EXPECT_FALSE(Apply(Kind::kTxn, flat, "guest", 4));
  EXPECT_TRUE(Apply(Kind::kTxn, nested, "guest", 4));
  EXPECT_FALSE(EtcdPermits({.kind = Kind::kTxn, .body = nested, .user = "guest"}, {.checks_whole_txn = true},
                           *database_)
                   .value());
}

TEST_F(Replays, AnAlarmRejectsPutsUntilItIsDisarmed) {
  ASSERT_EQ(replay_.RaiseAlarm(Field(1, 5) + Field(2, 1)), absl::OkStatus());
  EXPECT_FALSE(Apply(Kind::kPut, put_));
  Apply(Kind::kAlarm, Field(1, 2) + Field(2, 5) + Field(3, 1));
  EXPECT_TRUE(Apply(Kind::kPut, put_));
}

TEST_F(Replays, AnUnknownRequestIsAnError) {
  EXPECT_TRUE(absl::IsFailedPrecondition(replay_.Apply(Nested(12, ""))));
}

}  // namespace

}  // namespace cairn::node::convert
