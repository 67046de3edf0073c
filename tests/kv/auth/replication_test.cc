#include "kv/auth/errors.h"
#include "tests/kv/apply/member_under_test.h"
#include "tests/kv/auth/changes.h"
#include "tests/kv/store/memory/memory_store_directory.h"

namespace cairn::kv::auth {
namespace {

class AuthReplication : public testing::Test {
 protected:
  absl::Status Change(const std::string& text) {
    return member_->Apply(EncodeCommand(CommandKind::kAuthChange, ChangeOf(text).SerializeAsString()))
        ->status;
  }
  void Enable() {
    member_->Apply(test::RaiseTo());
    for (const char* text :
         {"ADD_USER user:'root'", "ADD_USER user:'gone'", "ADD_ROLE role:'r'", "DELETE_USER user:'gone'",
          "GRANT_PERMISSION role:'r' permission{key:'k'}", "GRANT_ROLE user:'root' role:'root'", "ENABLE"}) {
      const std::uint64_t before = member_->database().digest().value;
      ASSERT_TRUE(Change(text).ok()) << text;
      EXPECT_NE(member_->database().digest().value, before) << text;
    }
  }
  void SetUp() override { member_->SetTime(ClusterTime{1}); }

  MemoryStoreDirectory store_directory_;
  std::optional<test::MemberUnderTest> member_{std::in_place, store_directory_, test::SmallOptions(),
                                               kFirstClusterVersion};
};

TEST_F(AuthReplication, NeedsTheClusterVersion) {
  EXPECT_TRUE(absl::IsFailedPrecondition(Change("ADD_USER user:'root'")));
  std::vector<raft::ApplyItem> items(1);
  items[0].entry = member_->NextEntry(raft::EntryKind::kCommand, test::RaiseTo(kSupportedClusterVersion + 1));
  EXPECT_TRUE(absl::IsFailedPrecondition(member_->machine().Apply(items)));
  EXPECT_EQ(member_->database().cluster_version(), kFirstClusterVersion);
}

TEST_F(AuthReplication, IsInTheDigestAndStaysEnabledAfterACrash) {
  Enable();
  const StateDigest before = member_->database().digest();
  member_.emplace(store_directory_);
  EXPECT_TRUE(member_->database().auth()->enabled);
  EXPECT_EQ(member_->database().digest(), before);
}

// As from a member that has not applied the enabling yet.
TEST_F(AuthReplication, ACommandWithoutAUserIsRejectedInLogOrder) {
  Enable();
  using enum CommandKind;
  for (const CommandKind kind :
       {kPut, kDeleteRange, kTxn, kCompact, kUpdateMember, kDeclareSize, kLeaseGrant, kLeaseRevoke,
        kAuthChange, kSessionOpen, kSessionClose, kSessionRenew, kInSession, kAlarm}) {
    EXPECT_EQ(member_->Apply(EncodeCommand(kind, ""))->status, UserEmpty()) << static_cast<int>(kind);
  }
}

TEST_F(AuthReplication, ALoginThatAPasswordChangeOvertookFails) {
  Enable();
  v1::Login login;
  login.set_user("root");
  login.set_revision(member_->database().auth()->revision);
  EXPECT_TRUE(member_->Do<v1::LoggedIn>(CommandKind::kLogin, login).ok());
  member_->Apply(EncodeAsUser(
      {.user = "root"},
      EncodeCommand(CommandKind::kAuthChange, ChangeOf("CHANGE_PASSWORD user:'root'").SerializeAsString())
          .bytes()));
  EXPECT_EQ(member_->Do<v1::LoggedIn>(CommandKind::kLogin, login).status, LoginFailed());
}

}  // namespace
}  // namespace cairn::kv::auth
