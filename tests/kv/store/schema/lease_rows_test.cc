#include "kv/store/schema/lease_rows.h"

#include <gtest/gtest.h>

#include <limits>
#include <string>
#include <vector>

#include "tests/kv/store/shorthand.h"

namespace cairn::kv::test {
namespace {

const std::vector<LeaseId> kIds = {LeaseId{1},
                                   LeaseId{255},
                                   LeaseId{256},
                                   LeaseId{-1},
                                   LeaseId{std::numeric_limits<std::int64_t>::max()},
                                   LeaseId{std::numeric_limits<std::int64_t>::min()}};

TEST(LeaseRows, ALeaseComesBackAsItWasWritten) {
  for (const LeaseId id : kIds) {
    const GrantedLease lease{.ttl_seconds = 9'000'000'000, .deadline = ClusterTime{~std::uint64_t{0} >> 1}};
    const auto read = schema::DecodeLease(schema::LeaseRow(id), schema::EncodeLease(lease));
    ASSERT_TRUE(read.ok()) << read.status();
    EXPECT_EQ(read->id, id);
    EXPECT_EQ(read->lease, lease);
    EXPECT_TRUE(Within(schema::LeaseRows(), schema::LeaseRow(id)));
  }
}

TEST(LeaseRows, TheKeysOfALeaseAreInItsBoundsAndInNoOthers) {
  for (const LeaseId id : kIds) {
    for (const std::string& key : {std::string(1, '\0'), std::string("a"), std::string(20, '\xff')}) {
      const std::string row = schema::AttachedRow(id, key);
      EXPECT_EQ(schema::AttachedKey(row), key);
      for (const LeaseId other : kIds) EXPECT_EQ(Within(schema::AttachedRows(other), row), other == id);
      EXPECT_FALSE(Within(schema::LeaseRows(), row));
    }
  }
}

TEST(LeaseRows, DamageIsFound) {
  const GrantedLease lease{.ttl_seconds = 60, .deadline = ClusterTime{1}};
  const std::string row = schema::LeaseRow(LeaseId{7});
  const std::string value = schema::EncodeLease(lease);
  EXPECT_TRUE(absl::IsDataLoss(schema::DecodeLease(row.substr(1), value).status()));
  EXPECT_TRUE(absl::IsDataLoss(schema::DecodeLease("k" + row.substr(1), value).status()));
  EXPECT_TRUE(absl::IsDataLoss(schema::DecodeLease(row, value.substr(1)).status()));
  EXPECT_TRUE(absl::IsDataLoss(schema::DecodeLease(row, {}).status())) << "a lease without a time to live";
  EXPECT_TRUE(absl::IsDataLoss(schema::DecodeLease(schema::LeaseRow(LeaseId{0}), value).status()));
}

}  // namespace
}  // namespace cairn::kv::test
