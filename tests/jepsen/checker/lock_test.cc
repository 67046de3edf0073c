#include "jepsen/checker/lock.h"

#include <gtest/gtest.h>

#include "tests/jepsen/checker/analysis_matchers.h"

namespace cairn::jepsen::lock_test {
namespace {

using History = std::vector<LockOperation>;
using Kind = LockOperation::Kind;

LockOperation Acquire(Call call, std::int64_t token) {
  return {.call = call, .kind = Kind::kAcquire, .lock = "l", .token = token};
}
LockOperation Release(Call call, std::int64_t token, std::int64_t held_until) {
  return {.call = call, .kind = Kind::kRelease, .lock = "l", .token = token, .held_until = held_until};
}
// `call` has the revision of the write.
LockOperation Write(Call call, std::int64_t token, std::int64_t saw) {
  return {.call = call, .kind = Kind::kWrite, .lock = "l", .token = token, .saw = saw};
}

TEST(Locks, SequentialHoldersAreValid) {
  const History history = {Acquire(Ok(1, 0, 5), 10), Write(Ok(1, 6, 7, 11), 10, 3),
                           Release(Ok(1, 8, 9), 10, 8), Acquire(Ok(2, 1, 10), 12),
                           Write(Ok(2, 11, 12, 13), 12, 11)};
  EXPECT_THAT(CheckLocks(history, false), IsLegal());
  EXPECT_THAT(CheckLocks(history, true), IsLegal());
}

TEST(Locks, TokensGrowFromHolderToHolder) {
  EXPECT_THAT(CheckLocks(History{Acquire(Ok(1, 0, 5), 10), Acquire(Ok(2, 6, 7), 9)}, true),
              Breaks("token order", "with token 10 before the second began, and the second got 9"));
  EXPECT_THAT(CheckLocks(History{Acquire(Ok(1, 0, 5), 10), Acquire(Ok(2, 0, 7), 10)}, true),
              Breaks("duplicate token", "with token 10"));
}

TEST(Locks, HoldersMayOverlapOnlyWithFencing) {
  const History history = {Acquire(Ok(1, 0, 5), 10), Release(Ok(1, 20, 21), 10, 18),
                           Acquire(Ok(2, 0, 15), 12)};
  EXPECT_THAT(CheckLocks(history, false), Breaks("two holders", "was valid until"));
  EXPECT_THAT(CheckLocks(history, true), IsLegal());
}

TEST(Locks, AHoldEndsWithItsLease) {
  EXPECT_THAT(
      CheckLocks(History{Acquire(Ok(1, 0, 5), 10), Release(Ok(1, 20, 21), 10, 14), Acquire(Ok(2, 0, 15), 12)},
                 false),
      IsLegal());
}

TEST(Locks, FindsALostUpdate) {
  EXPECT_THAT(CheckLocks(History{Write(Ok(1, 0, 9, 11), 10, 3), Write(Ok(2, 0, 9, 13), 12, 3)}, true),
              Breaks("lost update", "having read what was there at revision 3"));
  // Of unknown writes nothing is asked.
  EXPECT_THAT(CheckLocks(History{Write(Unknown(1, 0), 10, 3), Write(Ok(2, 0, 9, 13), 12, 11)}, true),
              IsLegal());
}

TEST(Locks, AWriteWithAStaleTokenMustFail) {
  EXPECT_THAT(CheckLocks(History{Write(Ok(2, 0, 9, 11), 12, 3), Write(Ok(1, 0, 9, 13), 10, 11)}, true),
              Breaks("fencing", "a write with token 10 was accepted after one with token 12"));
}

}  // namespace
}  // namespace cairn::jepsen::lock_test
