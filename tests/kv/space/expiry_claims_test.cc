#include "kv/space/expiry_claims.h"

#include <gtest/gtest.h>

namespace cairn::kv {
namespace {

class ExpiryClaimsTest : public testing::Test {
 protected:
  void Leave(std::uint64_t bytes) {
    account_.Step({.spendable = bytes, .price_of_all = 10'000, .voters = {raft::NodeId{1}}});
  }
  // A lease costs as many bytes as its ID, as far as the budget goes.
  std::vector<LeaseId> Step(int second) {
    const auto price = [](LeaseId id, std::uint64_t budget) {
      return std::min(static_cast<std::uint64_t>(id.value()), budget + 1);
    };
    return claims_.Step(std::chrono::steady_clock::time_point(std::chrono::seconds(second)), price);
  }

  SpaceAccount account_{raft::NodeId{1}};
  ExpiryClaims claims_{account_};
};

TEST_F(ExpiryClaimsTest, WithAmpleSpaceNoLeaseWaitsForAPrice) {
  Leave(1'000'000);
  EXPECT_TRUE(claims_.TryClaim(LeaseId{5000}));
}

TEST_F(ExpiryClaimsTest, OnATightDiskALeaseIsPricedAndThenClaimed) {
  Leave(1000);
  EXPECT_FALSE(claims_.TryClaim(LeaseId{600}));
  EXPECT_FALSE(claims_.TryClaim(LeaseId{700}));
  EXPECT_TRUE(Step(0).empty());
  const auto claim = claims_.TryClaim(LeaseId{600});
  EXPECT_TRUE(claim);
  EXPECT_FALSE(claims_.TryClaim(LeaseId{700})) << "both do not fit together";
}

TEST_F(ExpiryClaimsTest, AnIncompletePriceIsNotUsedWhenTheBudgetRises) {
  Leave(1000);
  EXPECT_FALSE(claims_.TryClaim(LeaseId{3000}));
  EXPECT_EQ(Step(0), std::vector{LeaseId{3000}});
  Leave(4000);
  EXPECT_FALSE(claims_.TryClaim(LeaseId{3000}));
  Step(1);
  EXPECT_FALSE(claims_.TryClaim(LeaseId{3000}));
  Step(1);
  EXPECT_TRUE(claims_.TryClaim(LeaseId{3000}));
}

// The lease takes 600 of the 1000 bytes that three members have, so the others must learn of its claim.
class LargeExpiryTest : public ExpiryClaimsTest {
 protected:
  static constexpr LeaseId kLease{600};

  void SetUp() override {
    Measure();
    ASSERT_FALSE(claims_.TryClaim(kLease));
    ASSERT_TRUE(Step(0).empty());
    ASSERT_FALSE(claims_.TryClaim(kLease)) << "it is not reported yet";
  }
  void Measure() {
    account_.Step({.spendable = 1000,
                   .price_of_all = 10'000,
                   .voters = {raft::NodeId{1}, raft::NodeId{2}, raft::NodeId{3}}});
  }
  void HearOfClaim(std::uint64_t bytes) {
    account_.OnReport({.member = raft::NodeId{2}, .spendable = 1000, .claimed = bytes});
  }
  std::uint64_t ApplyOwnReport() {
    const DiskReport report = account_.DueReport(/*listed_as_low=*/false).value();
    account_.OnReport(report);
    return report.claimed;
  }
};

TEST_F(LargeExpiryTest, YieldsToADeletionThatWasReportedFirst) {
  HearOfClaim(600);
  EXPECT_EQ(ApplyOwnReport(), 600);
  EXPECT_FALSE(claims_.TryClaim(kLease));
  EXPECT_EQ(ApplyOwnReport(), 0);
  HearOfClaim(0);
  EXPECT_FALSE(claims_.TryClaim(kLease));
  EXPECT_EQ(ApplyOwnReport(), 600);
  EXPECT_TRUE(claims_.TryClaim(kLease));
}

TEST_F(LargeExpiryTest, IsConfirmedByASlowReport) {
  for (int second = 1; second < 5; ++second) {
    Step(second);
    EXPECT_FALSE(claims_.TryClaim(kLease));
  }
  EXPECT_EQ(ApplyOwnReport(), 600);
  EXPECT_TRUE(claims_.TryClaim(kLease));
}

TEST_F(LargeExpiryTest, EndsItsClaimWhenTheLeaderStopsAsking) {
  for (int second = 1; second < 8; ++second) {
    Step(second);
    Measure();
  }
  EXPECT_EQ(ApplyOwnReport(), 0);
}

}  // namespace
}  // namespace cairn::kv
