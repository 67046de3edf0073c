#include "jepsen/checker/auth.h"

#include <gtest/gtest.h>

#include "jepsen/checker/history_checkers.h"
#include "tests/jepsen/checker/analysis_matchers.h"

namespace cairn::jepsen::auth_test {
namespace {

using enum AuthOperation::Kind;

// After a grant from 0 to 10 and a revocation from 100 to 110.
Analysis Checked(std::vector<AuthOperation> history, bool tolerate_watches = false) {
  history.push_back({.call = Ok(0, 0, 10), .kind = kGrant});
  history.push_back({.call = Ok(0, 100, 110), .kind = kRevoke});
  return CheckAuth(history, tolerate_watches);
}

TEST(Auth, AnAccessAfterARevocationIsFound) {
  EXPECT_THAT(Checked({{.call = Ok(1, 110, 120)}}), IsLegal());
  EXPECT_THAT(Checked({{.call = Ok(1, 111, 120)}}), Breaks("access without permission", "revocation"));
  EXPECT_THAT(Checked({{.call = Ok(1, 111, 120), .kind = kPut, .value = "1"}}),
              Breaks("access without permission", "put"));
  EXPECT_THAT(Checked({{.call = Ok(1, 111, 120), .as_root = true}}), IsLegal());
}

TEST(Auth, AGrantCoversOnlyItsUser) {
  EXPECT_THAT(Checked({{.call = Ok(1, 20, 30), .user = "bob"}}), Breaks("access without permission", "bob"));
}

TEST(Auth, OnlyAGrantThatMayBeInEffectExplainsAnAccess) {
  const AuthOperation get{.call = Ok(1, 120, 130)};
  EXPECT_THAT(Checked({get, {.call = Unknown(2, 50), .kind = kGrant}}), IsLegal());
  EXPECT_THAT(Checked({get, {.call = Ok(2, 90, 105), .kind = kGrant}}), IsLegal());
  EXPECT_THAT(Checked({get, {.call = Ok(2, 125, 140), .kind = kGrant}}), IsLegal());
  EXPECT_FALSE(Checked({get, {.call = Unknown(2, 131), .kind = kGrant}}).valid());
  EXPECT_FALSE(Checked({get, {.call = Failed(2, 111, 115), .kind = kGrant}}).valid());
}

TEST(Auth, ADenialDespiteAGrantIsFound) {
  const AuthOperation get{.call = Failed(1, 20, 30), .denied = true};
  EXPECT_THAT(Checked({get}), Breaks("wrongly denied", "grant"));
  EXPECT_THAT(Checked({get, {.call = Unknown(2, 0), .kind = kRevoke}}), IsLegal());
  EXPECT_THAT(Checked({get, {.call = Ok(2, 25, 35), .kind = kPassword, .generation = 1}}), IsLegal());
  EXPECT_THAT(Checked({{.call = Failed(1, 5, 30), .denied = true}}), IsLegal());
  EXPECT_THAT(Checked({{.call = Failed(1, 20, 30)}}), IsLegal());
  EXPECT_THAT(Checked({{.call = Failed(1, 120, 130), .as_root = true, .denied = true}}),
              Breaks("wrongly denied", "root"));
}

TEST(Auth, AWriteThatTookEffectWithoutPermissionIsFound) {
  const AuthOperation get{.call = Ok(2, 140, 150), .as_root = true, .saw = "7"};
  const AuthOperation denied{.call = Failed(1, 120, 130), .kind = kPut, .denied = true, .value = "7"};
  EXPECT_THAT(Checked({denied}), IsLegal());
  EXPECT_THAT(Checked({denied, get}), Breaks("rejected write applied", "saw 7"));
  EXPECT_THAT(Checked({{.call = Unknown(1, 90), .kind = kPut, .value = "7"}, get}), IsLegal());
  EXPECT_THAT(Checked({{.call = Unknown(1, 120), .kind = kPut, .value = "7"}, get}),
              Breaks("access without permission", "put"));
}

TEST(Auth, APasswordChangeEndsTheOldPasswordAndItsTokens) {
  const AuthOperation change{.call = Ok(0, 20, 30), .kind = kPassword, .generation = 1};
  EXPECT_THAT(Checked({change, {.call = Ok(1, 25, 50), .kind = kLogin}}), IsLegal());
  EXPECT_THAT(Checked({change, {.call = Ok(1, 120, 130), .kind = kLogin, .generation = 1}}), IsLegal());
  EXPECT_THAT(Checked({change, {.call = Ok(1, 40, 50), .kind = kLogin}}),
              Breaks("old password accepted", "login"));
  EXPECT_THAT(Checked({change, {.call = Ok(1, 40, 50)}}), Breaks("old password accepted", "get"));
  EXPECT_THAT(Checked({change, {.call = Failed(1, 40, 50), .kind = kLogin, .denied = true, .generation = 1}}),
              Breaks("wrongly denied", "current password"));
}

TEST(Auth, AnEventIsCheckedAtItsWriteTime) {
  const AuthOperation event{.call = Ok(1, 200, 200), .kind = kEvent, .saw = "7"};
  AuthOperation put{.call = Ok(2, 105, 130), .kind = kPut, .as_root = true, .value = "7"};
  EXPECT_THAT(Checked({put, event}), IsLegal());
  put.call.start = 120;
  EXPECT_THAT(Checked({put, event}), Breaks("event without permission", "revocation"));
  const Analysis of_etcd = Checked({put, event}, /*tolerate_watches=*/true);
  EXPECT_THAT(of_etcd, IsLegal());
  EXPECT_EQ(of_etcd.tolerated().size(), 1U);
}

TEST(Auth, TheWitnessOfARecordedHistoryHasTheChangeAndTheAccess) {
  History history;
  for (const char* f : {"auth-grant", "auth-get", "auth-revoke", "auth-get"}) {
    const auto start = static_cast<Nanoseconds>(10 * history.operations.size());
    history.operations.push_back({.f = f,
                                  .start = start,
                                  .end = start + 5,
                                  .outcome = CallOutcome::kOk,
                                  .fields = {{"user", "u1"}, {"generation", 0}}});
  }
  const HistoryVerdict verdict = CheckAuthHistory(history);
  EXPECT_EQ(verdict.reason, "access without permission");
  ASSERT_EQ(verdict.operations.size(), 2U);
  EXPECT_EQ(verdict.operations[0].f, "auth-revoke");
  EXPECT_EQ(verdict.operations[1].start, 30);
}

}  // namespace
}  // namespace cairn::jepsen::auth_test
