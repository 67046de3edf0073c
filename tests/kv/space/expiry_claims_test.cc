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

}  // namespace
}  // namespace cairn::kv
