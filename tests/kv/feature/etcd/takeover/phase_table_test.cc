#include "kv/api/access/phase_table.h"

#include <gtest/gtest.h>

#include <set>
#include <string>

#include "kv/feature/etcd/takeover/forwarded_calls.h"

namespace cairn::kv::api {
namespace {

constexpr std::array kColumns = {MemberPhase::kEmpty,     MemberPhase::kLoading, MemberPhase::kFollowing,
                                 MemberPhase::kVerifying, MemberPhase::kFenced,  MemberPhase::kFinishing,
                                 MemberPhase::kNoFlag};
static_assert(kColumns.size() == Handlings().size());

// Nothing is served without a row in the access table.
TEST(PhaseTable, HasOneRowForEachRpcAndRoute) {
  std::multiset<std::pair<Surface, std::string_view>> served;
  std::multiset<std::pair<Surface, std::string_view>> listed;
  for (const AccessRule& rule : AccessRules()) served.emplace(rule.surface, rule.path);
  for (const PhaseRule& rule : PhaseRules()) listed.emplace(rule.surface, rule.path);
  EXPECT_EQ(listed, served);
}

TEST(PhaseTable, HasARowForEachJob) {
  for (int job = 0; job < static_cast<int>(BackgroundJob::kCount); ++job) {
    const auto runs = [job](MemberPhase phase) { return Runs(static_cast<BackgroundJob>(job), phase); };
    EXPECT_TRUE(std::ranges::any_of(kColumns, runs)) << job;
  }
}

TEST(PhaseTable, RejectsWhatHasNoRow) {
  for (const MemberPhase phase : kColumns) {
    EXPECT_EQ(HandlingOf(AccessRule{.path = "/new.Service/Call"}, phase), Handling::kReject);
    EXPECT_FALSE(Runs(BackgroundJob::kCount, phase));
  }
}

TEST(PhaseTable, RelaysExactlyWhatTheUpstreamImplements) {
  for (MethodIndex i = 0; i < kMethods; ++i) {
    EXPECT_EQ(HandlingOf(i, MemberPhase::kFollowing) == Handling::kRelay,
              etcd::takeover::ForwardedCalls::Serves(Methods()[i]))
        << Methods()[i].Path();
  }
}

// A call's handler is chosen once, by the column kFollowing.
TEST(PhaseTable, ServesAMethodInOneWayUntilTheCutover) {
  for (MethodIndex i = 0; i < kMethods; ++i) {
    for (const MemberPhase phase : kColumns) {
      if (HandlingOf(i, phase) == Handling::kReject) continue;
      EXPECT_EQ(HandlingOf(i, phase),
                phase < MemberPhase::kFinishing ? HandlingOf(i, MemberPhase::kFollowing) : Handling::kLocal)
          << Methods()[i].Path();
    }
  }
}

TEST(PhaseTable, ServesNothingPrivilegedWithoutEtcdsUsers) {
  for (const AccessRule& rule : AccessRules()) {
    // The migration's calls only report until the data is loaded.
    if (rule.level <= AccessLevel::kUser || rule.path.starts_with("/cairn.v1.Migration/")) continue;
    EXPECT_EQ(HandlingOf(rule, MemberPhase::kEmpty), Handling::kReject) << rule.path;
    EXPECT_EQ(HandlingOf(rule, MemberPhase::kNoFlag), Handling::kReject) << rule.path;
  }
}

}  // namespace
}  // namespace cairn::kv::api
