#include "jepsen/checker/lease.h"

#include <gtest/gtest.h>

#include "tests/jepsen/checker/analysis_matchers.h"

namespace cairn::jepsen::lease_test {
namespace {

using History = std::vector<LeaseOperation>;
using Kind = LeaseOperation::Kind;

constexpr std::int64_t kSecond = 1'000'000'000;

// Times are in seconds here.
LeaseOperation Do(Kind kind, std::int64_t start, std::int64_t end, bool alive = true, std::string key = "k") {
  return {.call = Ok(1, start * kSecond, end * kSecond),
          .kind = kind,
          .lease = 7,
          .key = kind == Kind::kAttach || kind == Kind::kRead ? std::move(key) : "",
          .alive = alive,
          .ttl = 5 * kSecond};
}

History RenewedLease() {
  return {Do(Kind::kGrant, 0, 1), Do(Kind::kAttach, 1, 2), Do(Kind::kRenew, 3, 4), Do(Kind::kRead, 7, 7)};
}

TEST(Leases, LiveAsLongAsTheyAreRenewedAndThenEnd) {
  History history = RenewedLease();
  history.push_back(Do(Kind::kRead, 8, 9, false));
  history.push_back(Do(Kind::kRenew, 10, 11, false));
  EXPECT_THAT(CheckLeases(history), IsLegal());
}

TEST(Leases, AKnownBugToleratesLostRenewalsButNotGrants) {
  constexpr LeaseRules kKnown{.faults_lose_renewals = true};
  History history = RenewedLease();
  history.back() = Do(Kind::kRead, 6, 7, false);
  EXPECT_THAT(CheckLeases(history, kKnown), IsLegal());
  EXPECT_EQ(CheckLeases(history, kKnown).tolerated().size(), 1U);
  history.back().healthy_since = -10 * kSecond;
  EXPECT_THAT(CheckLeases(history, kKnown), Breaks("expired early", "until 8.000 s"));
  history.back() = Do(Kind::kRead, 4, 4, false);
  EXPECT_THAT(CheckLeases(history, kKnown), Breaks("expired early", "until 8.000 s"));
}

TEST(Leases, DoNotExpireEarly) {
  History history = RenewedLease();
  history.push_back(Do(Kind::kRead, 6, 7, false));
  EXPECT_THAT(CheckLeases(history), Breaks("expired early", "its TTL lasted until 8.000 s"));
  // Unless a clock ran fast meanwhile. What it had gained before does not count.
  history.back().clock_gain_at_end = 5 * kSecond;
  EXPECT_THAT(CheckLeases(history), IsLegal());
  for (LeaseOperation& operation : history) operation.clock_gain_at_start = 5 * kSecond;
  EXPECT_THAT(CheckLeases(history), Breaks("expired early", "its TTL lasted until 8.000 s"));
}

// A renewal from 3 s to 9 s, with a TTL of 5 s.
History LateRenewal() {
  History history = {Do(Kind::kGrant, 0, 1), Do(Kind::kAttach, 1, 2), Do(Kind::kRenew, 3, 9)};
  history.back().prompt = true;
  return history;
}

TEST(Leases, LastFromTheArrivalOfAPromptResponse) {
  History history = LateRenewal();
  history.push_back(Do(Kind::kRead, 12, 12, false));
  EXPECT_THAT(CheckLeases(history), Breaks("holder outlived lease", "rely on it until 14.000 s"));
  history.back() = Do(Kind::kRead, 13, 13, false);
  EXPECT_THAT(CheckLeases(history), IsLegal());  // The response may have been on its way for a second.
}

TEST(Leases, AreNotPromisedOnceTheyAreGone) {
  History history = LateRenewal();
  history.push_back(Do(Kind::kRead, 8, 8, false));
  EXPECT_THAT(CheckLeases(history), Breaks("holder outlived lease", "was renewed"));
}

TEST(Leases, LastFromTheArrivalOfAGrantToo) {
  History history = {Do(Kind::kGrant, 0, 6), Do(Kind::kAttach, 6, 7, false)};
  history.front().prompt = true;
  EXPECT_THAT(CheckLeases(history), Breaks("holder outlived lease", "was granted"));
}

TEST(Leases, ALateResponseIsLegalWithWhatRemainsOrFromAPausedMember) {
  History history = LateRenewal();
  history.push_back(Do(Kind::kRead, 10, 10, false));
  history[2].ttl = kSecond;
  EXPECT_THAT(CheckLeases(history), IsLegal());
  history[2] = Do(Kind::kRenew, 3, 9);
  EXPECT_THAT(CheckLeases(history), IsLegal());
}

TEST(Leases, AHolderIsNotProtectedFromARevocationOrAFastClock) {
  History history = LateRenewal();
  history.push_back(Do(Kind::kRead, 11, 11, false));
  history.back().clock_gain_at_end = 2 * kSecond;
  EXPECT_THAT(CheckLeases(history), IsLegal());
  history.back() = Do(Kind::kRevoke, 10, 11);
  EXPECT_THAT(CheckLeases(history), IsLegal());
}

TEST(Leases, ALowerTtlDoesNotTakeBackAnEarlierPromise) {
  History history = RenewedLease();
  history.push_back(Do(Kind::kRenew, 4, 5));
  history.back().ttl = kSecond;
  history.push_back(Do(Kind::kRead, 7, 7, false));
  EXPECT_THAT(CheckLeases(history), Breaks("expired early", "until 8.000 s"));
}

TEST(Leases, MayLastTheirGrantedTtlWhateverTheResponseSaid) {
  History history = {Do(Kind::kGrant, 0, 1), Do(Kind::kAttach, 1, 2), Do(Kind::kRead, 10, 10)};
  history.front().asked_ttl = 5 * kSecond;
  history.front().ttl = kSecond;
  history.back().healthy_since = 0;
  EXPECT_THAT(CheckLeases(history), IsLegal());
  history.back().call = Ok(1, 11 * kSecond, 11 * kSecond);
  EXPECT_THAT(CheckLeases(history), Breaks("never expired", "by 10.000 s"));
}

TEST(Leases, AreEndedByARevocationThatMayHaveHappened) {
  History history = RenewedLease();
  history.push_back(Do(Kind::kRead, 6, 7, false));
  history.push_back({.call = Unknown(2, 5 * kSecond), .kind = Kind::kRevoke, .lease = 7});
  EXPECT_THAT(CheckLeases(history), IsLegal());
}

TEST(Leases, AnUnattachedKeyDoesNotProveExpiry) {
  History history = RenewedLease();
  history.push_back(Do(Kind::kRead, 5, 6, false, "other"));
  EXPECT_THAT(CheckLeases(history), IsLegal());
}

TEST(Leases, DoNotComeBack) {
  History history = RenewedLease();
  history.push_back(Do(Kind::kRenew, 9, 10, false));
  history.push_back(Do(Kind::kAttach, 11, 12, true, "k2"));
  EXPECT_THAT(CheckLeases(history), Breaks("alive again", "given a key"));
}

TEST(Leases, AreGoneOnceRevoked) {
  History history = RenewedLease();
  history.push_back(Do(Kind::kRevoke, 7, 8));
  history.push_back(Do(Kind::kRead, 9, 10));
  EXPECT_THAT(CheckLeases(history), Breaks("alive again", "lease 7 was revoked"));
}

TEST(Leases, ExpireInAHealthyCluster) {
  History history = RenewedLease();
  history.push_back(Do(Kind::kRead, 40, 41));
  EXPECT_THAT(CheckLeases(history), IsLegal());  // There may have been no leader.
  history.back().healthy_since = 20 * kSecond;
  EXPECT_THAT(CheckLeases(history), Breaks("never expired", "it should have expired by 29.000 s"));
  history.push_back({.call = Unknown(2, 30 * kSecond), .kind = Kind::kRenew, .lease = 7});
  EXPECT_THAT(CheckLeases(history), IsLegal());  // It may have been renewed.
}

}  // namespace
}  // namespace cairn::jepsen::lease_test
