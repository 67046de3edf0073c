#include "jepsen/checker/header_revisions.h"

#include <gtest/gtest.h>

namespace cairn::jepsen {
namespace {

Operation ResponseAt(Nanoseconds start, Nanoseconds end, std::int64_t revision, std::uint32_t node = 1) {
  return {.f = "read",
          .start = start,
          .end = end,
          .outcome = CallOutcome::kOk,
          .node = node,
          .revision = revision};
}

Operation RollbackAt(Nanoseconds since, Nanoseconds start, Nanoseconds end, std::uint32_t node = 1) {
  return {.f = "rollback",
          .start = start,
          .end = end,
          .outcome = CallOutcome::kOk,
          .node = node,
          .fields = {{"since", since}}};
}

// Each operation comes from a workload of its own.
bool IsMonotonic(const std::vector<Operation>& operations) {
  HeaderRevisions headers;
  for (const Operation& operation : operations)
    EXPECT_TRUE(headers.Add({.header = {}, .operations = {operation}}).ok());
  return headers.Check().validity == Validity::kValid;
}

TEST(HeaderRevisions, DoNotGoBackOnOneMember) {
  EXPECT_TRUE(IsMonotonic({ResponseAt(1, 2, 7), ResponseAt(3, 4, 7)}));
  EXPECT_FALSE(IsMonotonic({ResponseAt(3, 4, 6), ResponseAt(1, 2, 7)}));
}

TEST(HeaderRevisions, OtherMembersAndConcurrentRequestsMayLag) {
  EXPECT_TRUE(IsMonotonic({ResponseAt(1, 2, 7), ResponseAt(3, 4, 6, /*node=*/2), ResponseAt(2, 9, 5)}));
}

TEST(HeaderRevisions, ACrashLosesOnlyRecentRevisions) {
  const Operation crash = RollbackAt(10, 30, 30);
  EXPECT_TRUE(IsMonotonic({ResponseAt(1, 2, 5), ResponseAt(9, 11, 7), crash, ResponseAt(40, 41, 5)}));
  EXPECT_FALSE(IsMonotonic({ResponseAt(1, 2, 5), ResponseAt(9, 11, 7), crash, ResponseAt(40, 41, 4)}));
}

TEST(HeaderRevisions, ACrashExcusesNothingBeforeOrAfterItOrElsewhere) {
  EXPECT_FALSE(IsMonotonic({ResponseAt(11, 12, 7), ResponseAt(13, 14, 6), RollbackAt(10, 30, 30)}));
  EXPECT_FALSE(IsMonotonic({RollbackAt(10, 30, 30), ResponseAt(31, 32, 7), ResponseAt(33, 34, 6)}));
  EXPECT_FALSE(
      IsMonotonic({ResponseAt(11, 12, 7), RollbackAt(10, 30, 30, /*node=*/2), ResponseAt(33, 34, 6)}));
}

TEST(HeaderRevisions, ARequestAcrossACrashMayBelongToEitherProcess) {
  EXPECT_TRUE(IsMonotonic({ResponseAt(29, 35, 7), RollbackAt(10, 30, 30), ResponseAt(40, 41, 6)}));
  EXPECT_TRUE(IsMonotonic({ResponseAt(11, 12, 7), RollbackAt(10, 30, 30), ResponseAt(20, 41, 6)}));
}

TEST(HeaderRevisions, AnythingGoesDuringALossOfData) {
  EXPECT_TRUE(IsMonotonic(
      {ResponseAt(1, 2, 9), RollbackAt(0, 10, 50), ResponseAt(20, 21, 7), ResponseAt(30, 31, 1)}));
}

TEST(HeaderRevisions, ARollbackNeedsItsBound) {
  Operation rollback = RollbackAt(0, 1, 1);
  rollback.fields.clear();
  EXPECT_TRUE(absl::IsInvalidArgument(HeaderRevisions().Add({.header = {}, .operations = {rollback}})));
}

}  // namespace

}  // namespace cairn::jepsen
